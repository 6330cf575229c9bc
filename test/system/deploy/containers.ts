/**
 * Runs containers without a container engine. Each has its own network, mount and PID namespaces, a read-only root, and
 * no privileges. They share a bridge and a hosts file, and can reach nothing else.
 */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, type ProcessResult, run } from '../../support/process.ts';
import { type ContainerSpec, instruction } from './files.ts';

/** A process that keeps a new network namespace alive. */
async function newNamespace(): Promise<Child> {
  const holder = new Child('unshare', ['--net', 'sh', '-c', 'ip link set lo up; echo; exec cat']);
  await holder.until(({ lines }) => lines.length > 0);
  return holder;
}

const nsenterArgs = ({ process }: Child): string[] => [`--target=${process.pid}`, '--net'];

function ip(namespace: Child, ...commands: string[]): void {
  execFileSync('nsenter', [...nsenterArgs(namespace), 'ip', '-batch', '-'], {
    input: `${commands.join('\n')}\n`,
  });
}

/** The command line that runs a command as a process of this container. */
function containerCommand(
  root: string,
  { user, env }: ContainerSpec,
  command: readonly string[],
): string[] {
  const variables = Object.entries({ PATH: '/usr/local/bin:/usr/bin:/bin', ...env });
  return [
    ...['setpriv', '--no-new-privs', 'chroot', `--userspec=${user}`, '--groups=', root],
    ...['/usr/bin/env', '-i', '-C', instruction('WORKDIR')],
    ...variables.map(([name, value]) => `${name}=${value}`),
    ...command,
  ];
}

export interface Container {
  readonly spec: ContainerSpec;
  readonly address: string;
  readonly child: Child;
  exec(...command: string[]): Promise<ProcessResult>;
  /** Signals the container's PID 1, waits for it to exit, and releases the address. */
  stop(signal: NodeJS.Signals): Promise<ProcessResult>;
}

export class Containers {
  readonly #image: string;
  readonly #directory: string;
  readonly #hub: Child;
  readonly #names = new Map<string, string>();
  readonly #running = new Set<Container>();
  #started = 0;

  private constructor(image: string, hub: Child) {
    this.#image = image;
    this.#directory = mkdtempSync(`${image}-`);
    this.#hub = hub;
    ip(hub, 'link add hub type bridge', 'addr add 10.99.0.1/24 dev hub', 'link set hub up');
    this.registerNames();
  }

  static async create(image: string): Promise<Containers> {
    return new Containers(image, await newNamespace());
  }

  /** Makes the host names of these containers resolve to their current addresses. */
  registerNames(...containers: readonly Container[]): void {
    for (const { spec, address } of containers) this.#names.set(spec.host, address);
    const lines = [...this.#names].map(([host, address]) => `${address} ${host}\n`);
    writeFileSync(join(this.#directory, 'hosts'), `127.0.0.1 localhost\n${lines.join('')}`);
  }

  /** Wipes the volume of the named container. */
  wipeVolume({ host }: ContainerSpec): void {
    rmSync(join(this.#directory, host), { recursive: true });
  }

  /** Copies a file between two volumes, as `kubectl cp` would. */
  copy(from: ContainerSpec, to: ContainerSpec, registerNames: string): void {
    const bytes = readFileSync(join(this.#directory, from.host, registerNames));
    if (to.host !== from.host) writeFileSync(join(this.#directory, to.host, registerNames), bytes);
  }

  /** Starts a container at a fresh address. Its volume contains a root-owned lost+found. */
  async start(spec: ContainerSpec): Promise<Container> {
    const [root, number] = [this.#image, ++this.#started];
    const [address, volume] = [`10.99.0.${number + 1}`, join(this.#directory, spec.host)];
    mkdirSync(join(volume, 'lost+found'), { recursive: true, mode: 0o700 });
    const shared = join(this.#directory, 'shared');
    mkdirSync(shared, { recursive: true });
    for (const path of [volume, shared]) chmodSync(path, 0o1777);
    const network = await newNamespace();
    const pair = `link add v${number} type veth peer name eth0 netns ${network.process.pid}`;
    ip(this.#hub, pair, `link set v${number} master hub up`);
    ip(network, `addr add ${address}/24 dev eth0`, 'link set eth0 up');
    const script = `mount --bind -o ro ${root} ${root}
      mount -t proc proc ${root}/proc
      mount --bind /dev/null ${root}/dev/null
      mount --bind ${this.#directory}/hosts ${root}/etc/hosts
      mount --bind ${volume} ${root}${spec.volumePath}
      ${spec.sharedPath ? `mount --bind ${shared} ${root}${spec.sharedPath}` : ''}
      echo; exec "$@"`;
    const child = new Child('nsenter', [
      ...[
        ...nsenterArgs(network),
        'unshare',
        '--mount',
        '--pid',
        '--fork',
        'sh',
        '-ec',
        script,
        'sh',
      ],
      ...containerCommand(root, spec, spec.command),
    ]);
    await child.until(({ lines }) => lines.length > 0);
    const { pid } = child.process;
    const initPid = Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'));
    assert.ok(initPid > 0, child.stderr);
    const execArgs = [`--target=${initPid}`, '--net', '--mount', '--pid'];
    const container: Container = {
      spec,
      address,
      child,
      exec: (...command) => run('nsenter', [...execArgs, ...containerCommand(root, spec, command)]),
      stop: async (signal) => {
        this.#running.delete(container);
        if (child.process.exitCode === null) process.kill(initPid, signal);
        const ended = await child.ended;
        network.process.kill();
        return ended;
      },
    };
    this.#running.add(container);
    return container;
  }

  /** Sends an HTTP probe from outside, as a kubelet does. The status is 0 if there is no response. */
  async statusOf({ address }: Container, portAndPath: string): Promise<number> {
    const script = 'fetch(process.argv[1]).then(({ status }) => console.log(String(status)))';
    const probeCommand = [process.execPath, '-e', script, `http://${address}:${portAndPath}`];
    return Number((await run('nsenter', [...nsenterArgs(this.#hub), ...probeCommand])).stdout);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#running].map((container) => container.stop('SIGKILL')));
    this.#hub.process.kill();
  }
}
