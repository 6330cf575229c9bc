/** Validates the names, types and values of a node's options, including nested ones. */

import { TcpNetwork } from '../cluster/transport/index.ts';
import {
  checkOptionTypes,
  describeValue,
  inferOptionKinds,
  type OptionKinds,
} from '../common/options.ts';
import { defaultSettings } from '../raft/index.ts';
import type { Formats } from './formats.ts';
import type { NodeMetrics } from './instruments.ts';
import { checkCommandBytes, settingsWithin } from './node/message-sizes.ts';
import {
  clusterOf,
  defaultMaxCommandBytes,
  defaultTimeoutMs,
  type NodeObserver,
  type NodeOptions,
} from './node-options.ts';

const nodeOptions: OptionKinds<NodeOptions<never, never, never, never>> = {
  id: 'any',
  nodes: 'any',
  machine: 'any',
  storage: 'any',
  network: 'object',
  isJoining: 'boolean',
  rejoinAs: 'text',
  backup: 'text',
  machineVersion: 'any',
  cluster: 'text',
  formats: 'object',
  timeoutMs: 'number',
  maxOpenRequests: 'number',
  maxCommandBytes: 'number',
  leaseReads: 'boolean',
  relaying: 'boolean',
  compareStates: 'boolean',
  settings: 'object',
  metrics: 'object',
  observer: 'object',
  clock: 'object',
  seed: 'number',
};

/** The options for a directory or a store. */
interface StorageOptions {
  readonly directory?: string;
  readonly segmentBytes?: number;
  readonly store?: object;
}

const storageOptions: OptionKinds<StorageOptions> = {
  directory: 'text',
  segmentBytes: 'number',
  store: 'object',
};

const formats: OptionKinds<Formats<never, never, never>> = {
  command: 'object',
  result: 'object',
  snapshot: 'object',
};

const metrics: OptionKinds<NodeMetrics> = { registry: 'object', version: 'text' };

const observer: OptionKinds<NodeObserver> = {
  onRoleChange: 'function',
  onAnswered: 'function',
  onCommand: 'function',
  onSnapshotRestored: 'function',
  onApplied: 'function',
  onSnapshotTaken: 'function',
  onTimer: 'function',
  onMalformedMessage: 'function',
  onRepair: 'function',
  onDiverged: 'function',
  onStanding: 'function',
  onDamage: 'function',
  onHalted: 'function',
};

/** The maximum `machineVersion`. It is limited because each logged command is prefixed with the version. */
const maxVersion = 999_999_999;

/** The maximum length of the cluster name, which is sent at the start of each connection. */
const maxClusterLength = 8000;

/** The maximum length of a node name. It is limited because each message and each session contains node names. */
const maxNameLength = 200;

/**
 * Validates the options of `startNode`.
 *
 * @throws TypeError that names the invalid option, and says how to fix it
 */
export function checkOptions<C, Q, R, S>(options: NodeOptions<C, Q, R, S>): void {
  checkOptionNamesAndTypes(options);
  const { id, nodes, isJoining = false, network, timeoutMs = defaultTimeoutMs, storage } = options;
  if (!Array.isArray(nodes) || nodes.length === 0) {
    throw new TypeError('nodes must list the initial nodes of the cluster, including this one');
  }
  checkNames('nodes', nodes);
  checkNames('id', [id]);
  // Only the identity guard can keep an initial member from bootstrapping.
  const hasGuard =
    network instanceof TcpNetwork && typeof storage === 'object' && 'directory' in storage;
  if (nodes.includes(id) === isJoining && !(isJoining && hasGuard)) {
    throw new TypeError(
      isJoining
        ? `${id} is listed in nodes, so it is an initial member: omit isJoining, or use a directory and TcpNetwork`
        : `nodes [${nodes.join(', ')}] does not include this node, ${id}. To add it ` +
            'to a running cluster, set isJoining: true',
    );
  }
  if (network === undefined && (nodes.length > 1 || isJoining)) {
    throw new TypeError(
      'a cluster of several nodes requires a network: TcpNetwork, or LocalNetwork',
    );
  }
  checkTimeout(timeoutMs);
  if (options.backup === '') throw new TypeError('backup must be a non-empty path');
  if (isJoining && (options.backup ?? null) !== null) {
    throw new TypeError(
      `backup is only for the initial nodes of a new cluster: ${id} is joining, and gets the state from its peers`,
    );
  }
  const isStorage =
    storage === 'memory' ||
    (typeof storage === 'object' &&
      (('directory' in storage && typeof storage.directory === 'string') || 'store' in storage));
  if (!isStorage) {
    throw new TypeError("storage must be { directory: 'a path' }, { store } or 'memory'");
  }
  checkRejoinAs(options);
  const clusterLength = (options.cluster ?? clusterOf(options)).length;
  if (clusterLength > maxClusterLength) {
    throw new TypeError(
      `the cluster name, which defaults to the list of initial nodes, has ${clusterLength} ` +
        `characters; set the option cluster to a name of at most ${maxClusterLength}`,
    );
  }
  const { machineVersion = 1 } = options;
  if (!Number.isInteger(machineVersion) || machineVersion < 1 || machineVersion > maxVersion) {
    throw new TypeError(`machineVersion must be a positive integer: ${machineVersion}`);
  }
  checkCommandBytes(network, options.maxCommandBytes ?? defaultMaxCommandBytes);
  settingsWithin(network, options.settings);
  const { maxOpenRequests = 1 } = options;
  if (!(maxOpenRequests > 0)) {
    throw new TypeError(`maxOpenRequests must be a positive number: ${maxOpenRequests}`);
  }
}

function checkRejoinAs<C, Q, R, S>({ rejoinAs, storage }: NodeOptions<C, Q, R, S>): void {
  if (rejoinAs === undefined) return;
  if (rejoinAs !== 'voter' && rejoinAs !== 'learner') {
    throw new TypeError(`rejoinAs must be 'voter' or 'learner', got ${describeValue(rejoinAs)}`);
  }
  if (storage === 'memory' || !('directory' in storage)) {
    throw new TypeError(
      'rejoinAs requires storage.directory, because peers identify a node by its directory',
    );
  }
}

/** Finds options that are misspelt or have the wrong type. */
function checkOptionNamesAndTypes<C, Q, R, S>(options: NodeOptions<C, Q, R, S>): void {
  checkOptionTypes<NodeOptions<C, Q, R, S>>('startNode', options, nodeOptions);
  const { storage } = options;
  if (typeof storage === 'object' && storage !== null) {
    checkOptionTypes<StorageOptions>('storage', storage, storageOptions);
    const { directory, store }: StorageOptions = storage;
    if (directory === '') throw new TypeError('storage.directory must be a non-empty path');
    if (store) checkMethod('storage.store', store, 'load', 'a LogStore');
  }
  const { network } = options;
  if (network) checkMethod('network', network, 'open', 'a Network, such as new TcpNetwork(…)');
  if (options.settings)
    checkOptionTypes('settings', options.settings, inferOptionKinds(defaultSettings));
  if (options.formats)
    checkOptionTypes<Partial<Formats<C, R, S>>>('formats', options.formats, formats);
  if (options.metrics) {
    checkOptionTypes('metrics', options.metrics, metrics);
    const { registry } = options.metrics;
    checkMethod('metrics.registry', registry, 'collect', 'a Registry of raftwright/metrics');
  }
  if (options.observer) checkOptionTypes('observer', options.observer, observer);
}

/** @throws TypeError when the value is not an object with this method */
function checkMethod(what: string, value: unknown, method: string, kind: string): void {
  const isObject = typeof value === 'object' && value !== null;
  if (isObject && typeof Reflect.get(value, method) === 'function') return;
  throw new TypeError(`${what} must be ${kind}, got ${describeValue(value)}`);
}

/** @throws TypeError when a name is not valid or appears twice */
export function checkNames(what: string, names: readonly string[]): void {
  if (!Array.isArray(names)) throw new TypeError(`${what} must be an array of names: ${names}`);
  for (const [position, name] of names.entries()) {
    if (typeof name !== 'string' || name === '' || name.length > maxNameLength) {
      throw new TypeError(
        `a node name must be a string of 1 to ${maxNameLength} characters: ${name}`,
      );
    }
    if (/\p{Surrogate}/u.test(name)) {
      throw new TypeError(
        `a node name must not contain a lone surrogate, which cannot be stored: ${name}`,
      );
    }
    if (names.indexOf(name) !== position) throw new TypeError(`${what} lists ${name} twice`);
  }
}

/** @throws TypeError unless the timeout is a positive, finite number */
export function checkTimeout(timeoutMs: number): void {
  if (typeof timeoutMs === 'number' && timeoutMs > 0 && timeoutMs < Infinity) return;
  throw new TypeError(`timeoutMs must be a positive number of milliseconds: ${timeoutMs}`);
}
