type Hook = (first: unknown, second: unknown, third: unknown) => void;

/**
 * Merges two objects of callbacks, so that a callback defined in both calls both. Unlike `joinObservers`, this also
 * keeps the Maelstrom-specific callbacks.
 */
export function joinHooks<Hooks extends object>(one: Hooks, other: Hooks): Hooks {
  const joined = new Map(hooksOf(one));
  for (const [name, hook] of hooksOf(other)) {
    const earlier = joined.get(name);
    const callBoth: Hook = (first, second, third) => {
      earlier?.(first, second, third);
      hook(first, second, third);
    };
    joined.set(name, earlier === undefined ? hook : callBoth);
  }
  return Object.fromEntries(joined) as Hooks;
}

/** A user's observer may be an instance of a class, whose methods are inherited and need `this`. */
function hooksOf(hooks: object): [string, Hook][] {
  const names = new Set<string>();
  for (let owner = hooks; owner !== null; owner = Object.getPrototypeOf(owner))
    for (const name of Object.getOwnPropertyNames(owner))
      if (/^on[A-Z]/.test(name)) names.add(name);
  return [...names].flatMap((name) => {
    const hook: unknown = Reflect.get(hooks, name);
    return typeof hook === 'function' ? [[name, hook.bind(hooks)]] : [];
  });
}
