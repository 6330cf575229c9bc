/** Executes the Dockerfile without a container engine. It needs root, for chroot. */

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { deployFile, instructions } from './files.ts';

/** Builds a substitute for the base image from this machine's programs, Node.js and their shared libraries. */
function makeBase(root: string): void {
  const programs = ['/bin/sh', '/usr/bin/env', '/bin/chmod', '/bin/mkdir', '/bin/ln'];
  const copy = (from: string, to: string): void => cpSync(realpathSync(from), join(root, to));
  for (const program of programs) copy(program, program);
  const needed = execFileSync('ldd', [process.execPath, ...programs], { encoding: 'utf8' });
  for (const [, isNamed, library = ''] of needed.matchAll(/(=> )?(\/\S+) \(0x/g)) {
    if (library.includes('libatomic')) continue; // Debian's slim image lacks it.
    copy(library, isNamed ? `lib/${basename(library)}` : library);
  }
  for (const path of ['proc', 'dev', 'etc', 'var/lib']) {
    mkdirSync(join(root, path), { recursive: true });
  }
  for (const path of ['etc/hosts', 'dev/null']) writeFileSync(join(root, path), '');
  writeFileSync(join(root, 'etc/nsswitch.conf'), 'hosts: files dns\n');
}

/** Builds from a clone or an unpacked package, and returns the root directory of the image. */
export function buildImage(context: string, directory: string): string {
  const [stage, image] = [join(directory, 'stage'), join(directory, 'image')];
  const allowed = [...deployFile('Dockerfile.dockerignore').matchAll(/^!(.*)$/gm)];
  let [root, workdir] = ['', '/'];
  const copy = (words: string[]): void => {
    const to = words.pop() ?? '';
    const target = join(root, resolve(workdir, to));
    if (words.shift() === '.') {
      for (const [, path = ''] of allowed) {
        if (!existsSync(join(context, path))) continue;
        cpSync(join(context, path), join(target, path), { recursive: true });
      }
    }
    for (const word of words) {
      const from = word === '/usr/local/bin/node' ? process.execPath : join(stage, word);
      const isInto = to.endsWith('/') && statSync(from).isFile();
      cpSync(from, isInto ? join(target, basename(from)) : target, { recursive: true });
    }
  };
  for (const [keyword, rest] of instructions) {
    if (keyword === 'FROM') root = rest.endsWith(' AS build') ? stage : image;
    if (keyword === 'FROM' && root === image) makeBase(image);
    if (keyword === 'WORKDIR') workdir = rest;
    mkdirSync(join(root, workdir), { recursive: true });
    if (keyword === 'COPY') copy(rest.split(' '));
    if (keyword !== 'RUN') continue;
    // The Dockerfile's first stage runs with the host's npm.
    if (root === stage) execFileSync('sh', ['-c', rest], { cwd: join(root, workdir) });
    else execFileSync('chroot', [root, '/bin/sh', '-c', `cd ${workdir} && ${rest}`]);
  }
  return image;
}
