/** Flags of etcd that the store does not have, and why. */

const output = 'the log goes to stderr: let the service manager keep it';

const reasons: { readonly [name: string]: string } = {
  'max-learners': 'there is no limit',
  'enable-log-rotation': output,
  'log-rotation-config-json': output,
};

/** Why etcd's flag of this name is not supported. Undefined for other names. */
export function reasonAgainst(name: string): string | undefined {
  return Object.hasOwn(reasons, name) ? reasons[name] : undefined;
}
