/**
 * Profiles the process that loads it with `node --import`, from one SIGUSR2 to the next. The
 * profile goes to a file in the directory named by the environment variable PROFILE_DIRECTORY.
 */

import { renameSync, writeFileSync } from 'node:fs';
import { type Profiler, Session } from 'node:inspector';
import { join } from 'node:path';

const sampleUs = 250;

export class ProfiledProcess {
  readonly #session = new Session();

  start(): void {
    this.#session.connect();
    this.#session.post('Profiler.enable');
    this.#session.post('Profiler.setSamplingInterval', { interval: sampleUs });
    this.#session.post('Profiler.start');
  }

  stop(file: string): void {
    this.#session.post('Profiler.stop', (error, { profile }: Profiler.StopReturnType) => {
      if (error !== null) throw error;
      // The process that waits for the file must not read a partial one.
      writeFileSync(`${file}.part`, JSON.stringify(profile));
      renameSync(`${file}.part`, file);
    });
    this.#session.disconnect();
  }
}

const directory = process.env['PROFILE_DIRECTORY'];
if (directory !== undefined) {
  let running: ProfiledProcess | null = null;
  process.on('SIGUSR2', () => {
    running?.stop(join(directory, `${process.pid}.cpuprofile`));
    running = running === null ? new ProfiledProcess() : null;
    running?.start();
  });
}
