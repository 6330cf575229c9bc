/** Tests a member under a systemd unit with `Type=notify` that starts it under the name `etcd`. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { notifySystemd } from '../../../src/store/cli/notify-systemd.ts';
import type { Problem } from '../../../src/store/server/log/problems.ts';
import { freePorts } from '../../support/free-ports.ts';
import { Child, repositoryFile } from '../../support/process.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-notify-'));
after(() => rmSync(directory, { recursive: true }));

const pathOf = (program: string, ...args: string[]): string =>
  spawnSync(program, args, { encoding: 'utf8' }).stdout?.trim() ?? '';
const programs = {
  python3: pathOf('python3', '-c', 'import sys; print(sys.executable)'),
  perl: pathOf('perl', '-e', 'print $^X'),
};
const hasAll = process.platform === 'linux' && programs.python3 !== '' && programs.perl !== '';
const needs = { skip: hasAll ? false : 'needs Linux, python3 and perl' };

/** Prints each message with the PID of its sender, as the kernel reports it to systemd. */
const receiver = String.raw`
import re, socket, struct, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
s.bind(re.sub('^@', '\0', sys.argv[1]))
print('bound', flush=True)
while True:
    text, [(_, _, sender)], _, _ = s.recvmsg(100, 100)
    print(text.decode(), struct.unpack('3i', sender)[0], flush=True)`;

async function receiveAt(t: TestContext, address: string): Promise<() => Promise<string[]>> {
  const child = new Child(programs.python3, ['-ISc', receiver, address]);
  t.after(() => child.process.kill());
  await child.until(({ lines }) => lines.length > 0);
  return () => child.until(({ lines }) => lines.length > 1).then(() => child.lines.slice(1));
}

/** Notifies systemd with only the given helper program in PATH, and returns the problems that were reported. */
async function notifyWith(program: keyof typeof programs, address: string): Promise<Problem[]> {
  const path = join(directory, program);
  if (mkdirSync(path, { recursive: true })) symlinkSync(programs[program], join(path, program));
  const { PATH } = process.env;
  const problems: Problem[] = [];
  Object.assign(process.env, { PATH: path, NOTIFY_SOCKET: address });
  await notifySystemd({ note: (_, problem) => void problems.push(problem) }, () => {});
  Object.assign(process.env, { PATH, NOTIFY_SOCKET: '' });
  return problems;
}

for (const program of ['python3', 'perl'] as const) {
  test(
    `with ${program} as the helper, the systemd notification comes from the main process`,
    needs,
    async (t) => {
      for (const address of [`${directory}/${program}@ü`, `@${basename(directory)}/${program}`]) {
        const received = await receiveAt(t, address);
        assert.deepEqual(await notifyWith(program, address), []);
        assert.deepEqual(await received(), [`READY=1 ${process.pid}`]);
      }
    },
  );
}

test('a failed systemd notification lists the helpers that were tried', needs, async () => {
  const [problem] = await notifyWith('perl', join(directory, 'missing'));
  assert.match(`${problem?.cause}`, /python3: not found.*perl: No such file.*notify: not found/);
});

test(
  'a member started through a symlink named etcd notifies systemd when it is ready',
  needs,
  async (t) => {
    const [etcd, address] = [join(directory, 'etcd'), join(directory, 'member')];
    symlinkSync(repositoryFile('bin/raftwright'), etcd);
    const received = await receiveAt(t, address);
    const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    const member = new Child(
      etcd,
      [`--listen-client-urls=${client}`, `--listen-peer-urls=${peer}`],
      {
        NOTIFY_SOCKET: address,
        ETCD_DATA_DIR: join(directory, 'data'),
      },
    );
    try {
      await member.until(({ stderr }) => /ready to serve.*notified init daemon/s.test(stderr));
      assert.deepEqual(await received(), [`READY=1 ${member.process.pid}`]);
    } finally {
      member.process.kill('SIGKILL');
      await member.ended;
    }
  },
);
