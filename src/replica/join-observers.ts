/** Combines several observers into one. */

import type { Observer } from './observer.ts';

type Hook = keyof Observer;
type AnyHook = (...args: readonly unknown[]) => void;

/** Every hook. The compiler checks that none is missing. */
const hooks: { readonly [H in Hook]-?: true } = {
  onLoaded: true,
  onStep: true,
  onDrain: true,
  onIdle: true,
  onRoleChange: true,
  onSent: true,
  onReceived: true,
  onDropped: true,
  onAnswered: true,
  onTimer: true,
  onSnapshotLoaded: true,
  onSnapshotRestored: true,
  onApplied: true,
  onSnapshotTaken: true,
  onSnapshotFailed: true,
  onForwarded: true,
  onHalted: true,
};

/** Returns an observer that forwards each event to all `observers` in order. It omits hooks that none implements. */
export function joinObservers(...observers: readonly Observer[]): Observer {
  const joined: { [H in Hook]?: AnyHook } = {};
  for (const hook of Object.keys(hooks) as Hook[]) {
    const callbacks = observers.flatMap((observer) => {
      const callback = observer[hook] as AnyHook | undefined;
      return callback === undefined ? [] : [callback.bind(observer)];
    });
    const [only, ...others] = callbacks;
    if (only === undefined) continue;
    joined[hook] = others.length === 0 ? only : combineCallbacks(callbacks);
  }
  return joined as Observer;
}

function combineCallbacks(callbacks: readonly AnyHook[]): AnyHook {
  return (first, second, third) => {
    for (const callback of callbacks) callback(first, second, third);
  };
}
