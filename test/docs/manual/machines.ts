/**
 * Simulated hosts for the manual's commands. Each is a directory with its own ports. Commands run in a real shell, and
 * this process emulates the system administration commands.
 */

import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { Child, hangMs, type ProcessResult, repositoryFile } from '../../support/process.ts';

const stubbedCommands = ['systemctl', 'journalctl', 'useradd', 'chown', 'git', 'make'];

/** Shell stubs for the administration commands. Each prints its arguments, then waits while the test emulates it. */
const prelude = stubbedCommands.map((name) => `${name}() { echo "@${name} $*"; read -r done; }`);

/** Raises `etcdctl`'s timeouts for slow hosts. It uses flags because `member add` ignores the environment variables. */
const longTimeoutAlias = `alias etcdctl='etcdctl --dial-timeout=${hangMs}ms --command-timeout=${hangMs}ms'`;

export const isReady = ({ stderr }: Child): boolean =>
  stderr.includes('ready to serve client requests');

export class Machine {
  readonly #root: string;
  readonly #ports: ReadonlyMap<string, number>;
  #member: Child | null = null;
  /** The inodes of the files and directories that belong to the service's user. */
  readonly #owned = new Set<number>();

  /** @param ports maps each address in the manual to the local port that replaces it */
  constructor(root: string, ports: ReadonlyMap<string, number>) {
    this.#root = root;
    this.#ports = ports;
    this.#create();
  }

  #create(): void {
    for (const path of ['etc/raftwright', 'etc/systemd/system', 'opt', 'var/lib', 'root']) {
      mkdirSync(this.path(path), { recursive: true });
    }
  }

  path(path: string): string {
    return join(this.#root, path);
  }

  /** Rewrites text from the manual to use this host's paths and local addresses. */
  localize(text: string): string {
    return text
      .replace(/(?<![\w/])\/(etc|opt|var)\//g, (path) => this.path(path))
      .replace(/10\.\d+\.0\.\d+(:\d+)?/g, (address, port) => {
        assert.ok(
          port === undefined || this.#ports.has(address),
          `no local port for address ${address}`,
        );
        return port === undefined ? '127.0.0.1' : `127.0.0.1:${this.#ports.get(address)}`;
      });
  }

  write(path: string, text: string): void {
    writeFileSync(this.path(path), this.localize(text));
  }

  /** Starts commands in the home directory. The shell exits at the first one that fails. */
  shell(commands: string, env: Record<string, string> = {}): Child {
    const lines = [
      ...prelude,
      longTimeoutAlias,
      `cd ${this.path('root')}`,
      this.localize(commands),
    ];
    return new Child('sh', ['-ec', lines.join('\n')], { no_proxy: '127.0.0.1', ...env });
  }

  async attempt(commands: string): Promise<ProcessResult> {
    const shell = this.shell(commands);
    const requests = (): string[] => shell.lines.filter((line) => line.startsWith('@'));
    for (let done = 0; ; done++) {
      await shell.until(() => requests().length > done).catch(() => {});
      const request = requests()[done];
      if (request === undefined) return shell.ended;
      try {
        await this.#administer(request.slice(1));
      } catch (error) {
        shell.process.kill('SIGKILL');
        throw error;
      }
      shell.write('\n');
    }
  }

  /** Runs shell commands on this simulated host, and resolves to their output. */
  async run(commands: string): Promise<string> {
    const { status, stdout, stderr } = await this.attempt(commands);
    assert.equal(status, 0, `${commands}\n${stdout}\n${stderr}`);
    return stdout;
  }

  async #administer(command: string): Promise<void> {
    const last = command.split(' ').at(-1) ?? '';
    if (command === 'systemctl stop raftwright') await this.stop('SIGTERM');
    else if (/^systemctl (start|enable --now)( --no-block)? raftwright$/.test(command))
      this.#start();
    else if (command === 'systemctl restart raftwright') await this.#restart();
    else if (command === 'journalctl -u raftwright') await this.#member?.until(isReady);
    else if (command.startsWith('git clone ')) symlinkSync(repositoryFile(''), last);
    else if (command.startsWith('chown ')) this.#chown(command, last);
    else assert.match(command, /^(useradd|make|git -C \S+ pull)\b/);
  }

  #chown(command: string, path: string): void {
    const found = statSync(path);
    assert.match(command, found.isDirectory() ? /^chown -R raftwright\b/ : /^chown raftwright\b/);
    this.#owned.add(found.ino);
  }

  /** Starts the member as the systemd unit specifies. */
  #start(): void {
    const unit = readFileSync(this.path('etc/systemd/system/raftwright.service'), 'utf8');
    const setting = (name: string): string =>
      this.localize(new RegExp(`^${name}=(.*)$`, 'm').exec(unit)?.[1] ?? '');
    const state = this.path(`var/lib/${setting('StateDirectory')}`);
    if (!existsSync(state)) {
      mkdirSync(state);
      this.#owned.add(statSync(state).ino);
    }
    for (const path of [state, this.path('etc/raftwright/member.key')]) {
      assert.ok(this.#owned.has(statSync(path).ino), `the service cannot read ${path}`);
    }
    const lines = readFileSync(setting('EnvironmentFile'), 'utf8').matchAll(/^(\w+)=(.*)$/gm);
    const env = Object.fromEntries([...lines].map(([, name, value]) => [name, value]));
    const [program = '', ...args] = setting('ExecStart').split(' ');
    this.#member ??= new Child(program, args, env);
  }

  /** Restarts the member and waits until it is ready. A real operator would retry the next command instead. */
  async #restart(): Promise<void> {
    await this.stop('SIGTERM');
    this.#start();
    await this.#member?.until(isReady);
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.#member?.process.kill(signal);
    await this.#member?.ended;
    this.#member = null;
  }

  /** Replaces this host with an empty one. */
  async wipe(): Promise<void> {
    await this.stop('SIGKILL');
    rmSync(this.#root, { recursive: true });
    this.#owned.clear();
    this.#create();
  }
}
