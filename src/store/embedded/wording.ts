/** A member's messages speak of flags and of etcdctl. A program that embeds it has options, and `npx raftwright ctl`. */

import { shellWord } from '../../common/shell-word.ts';
import type { StoreOptions } from './options.ts';

/** The option from which each flag comes, unless `flags` has that flag. */
const optionsByFlag: readonly (readonly [flags: RegExp, option: string])[] = [
  [/^name$/, 'name'],
  [/^data-dir$/, 'directory'],
  [/^(initial-cluster|listen-peer-urls|initial-advertise-peer-urls)$/, 'peers'],
  [/^(listen|advertise)-client-urls$/, 'listen'],
  [/^(peer-)?cert-file$/, 'tls.certFile'],
  [/^(peer-)?key-file$/, 'tls.keyFile'],
  [/^(peer-)?trusted-ca-file$/, 'tls.caFile'],
  [/^backup-dir$/, 'backups.directory'],
  [/^backup-interval$/, 'backups.intervalMs'],
  [/^backup-keep$/, 'backups.keep'],
];

/** A command in quotes, a remark on the flags of etcdctl, or a flag of the member. */
const mentions =
  /(["`])(etcdctl|raftwright) (.*?)\1|\(etcdctl: (.*?)\)|(?<=^|[\s(`])--([a-z]+(?:-[a-z]+)*(?![\w-]))( existing)?/g;

function optionOf(flag: string, { flags }: StoreOptions<unknown>): string | undefined {
  const isWritten = flags?.some((it) => RegExp(`^--?${flag}(=|$)`).test(it));
  return isWritten ? undefined : optionsByFlag.find(([names]) => names.test(flag))?.[1];
}

/** The message about a wrong flag, with the option that has caused it. */
export const faultInOptions = (message: string, options: StoreOptions<unknown>): string =>
  message
    .replace(/needs --(peer-)?cert-file and --(peer-)?key-file/, 'needs the option tls')
    .replace(/--([a-z-]+)/g, (flag, name) => optionOf(name, options) ?? flag);

/**
 * A cause or a remedy, as the programmer can follow it.
 *
 * @param endpoint where the member serves clients; null if it does not
 */
export function adviceInOptions(
  message: string,
  options: StoreOptions<unknown>,
  endpoint: string | null,
): string {
  const ctl = ['ctl', '--endpoints', endpoint ?? 'ENDPOINT', ...accessFlags(options)];
  const advice = message
    // Only etcdctl has this command. The member tries again by itself.
    .replace(/, or run "etcdctl defrag" at this member/, '')
    .replace('etcdctl compact ', 'etcdctl compaction ')
    .replace(/`(--[a-z-]+)`/g, '$1')
    .replace(mentions, (_, quote, program, command: string, remark, flag, value) => {
      if (remark) return `(npx raftwright ctl: ${remark})`;
      if (flag) return settingOf(flag, value?.trim(), options);
      const full = program === 'etcdctl' ? `ctl ${command}` : command;
      const words = full.replace(/^ctl\b/, () => ctl.map(shellWord).join(' '));
      return `${quote}npx raftwright ${words}${quote}`;
    });
  const where = 'ENDPOINT is in store.endpoints of a member that runs';
  return advice.includes(' ENDPOINT ') ? `${advice.replace(/\.$/, '')}. ${where}` : advice;
}

function settingOf(
  flag: string,
  value: string | undefined,
  options: StoreOptions<unknown>,
): string {
  const option = optionOf(flag, options);
  if (option !== undefined) return `the option ${option}`;
  const isSwitch = /^(rejoin|peer-skip-client-san-verification)$/.test(flag);
  return `flags: ['--${flag}${isSwitch ? '' : `=${value ?? '…'}`}']`;
}

const accessFlags = ({ tls, rootPassword }: StoreOptions<unknown>): string[] => [
  ...(tls ? ['--cacert', tls.caFile, '--cert', tls.certFile, '--key', tls.keyFile] : []),
  ...(rootPassword ? ['--user', 'root:PASSWORD'] : []),
];
