/** `raftwright serve`: runs a member of the store, or several in one terminal. */

import { exitStatus, UsageError } from '../../cli/exit-status.ts';
import { applyMemoryBudget } from '../../cli/garbage-collector.ts';
import { exitBySignal } from '../../cli/pid-one.ts';
import { messageOf } from '../../common/message-of.ts';
import { version } from '../../common/version.ts';
import { FlagError } from '../server/config/flag-values.ts';
import { type MemberFlags, memberFlagsOf } from '../server/config/flags.ts';
import type { RawFlags } from '../server/config/raw-flags.ts';
import { readFlags } from '../server/config/read-flags.ts';
import { apiVersion } from '../server/config/version.ts';
import { failureOf } from '../server/log/advice.ts';
import { surviveSystemErrors } from '../server/log/failed-tasks.ts';
import { type LogOutput, openLogOutputs } from '../server/log/log-outputs.ts';
import { createLog } from '../server/log/logger.ts';
import { serve } from '../server/serve.ts';
import { notifySystemd } from './notify-systemd.ts';
import { surviveHangUp, watchLogOutput } from './output-failures.ts';
import { runLocal } from './serve-local.ts';

const help = `Usage: raftwright serve [flags]

Runs a member of a replicated key-value store that speaks the etcd v3 API. Without flags, it runs a
single-member cluster at http://127.0.0.1:2379 with its data in ./raftwright.data.

  --local N                      run N members in this terminal, for trying things out
  --config-file FILE             etcd config file (YAML or JSON); replaces flags and environment variables
  --name NAME                    this member's name (default)
  --data-dir DIR                 data directory (raftwright.data)
  --wal-dir DIR                  directory for the Raft log, for example on a faster disk (in --data-dir)
  --listen-client-urls URLS      URLs to serve clients on: http, https, unix, unixs (http://127.0.0.1:2379)
  --advertise-client-urls URLS   client URLs to advertise, if different
  --listen-client-http-urls URLS serve HTTP only at these URLs, and gRPC only at the others
  --listen-metrics-urls URLS     additional URLs for /metrics and health checks, without access to keys
  --listen-peer-urls URLS        URLs to listen on for peer traffic (http://127.0.0.1:2380)
  --initial-cluster LIST         all members: n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,…
  --initial-cluster-state S      "new", or "existing" for a member added to a running cluster (new)
  --initial-cluster-token TEXT   a name for the cluster, if several run on one network
  --initial-advertise-peer-urls URLS  peer URLs to advertise (as in --initial-cluster)
  --discovery-srv DOMAIN         find the members in the SRV records _etcd-server[-ssl]._tcp.DOMAIN
  --discovery-endpoints LIST, --discovery-token TEXT
                                 discover the members through another store, where each one registers
  --rejoin                       rejoin the cluster after the local data was lost, rolled back or corrupted
  --force-new-cluster            form a single-member cluster from the local data, after quorum loss
  --strict-reconfig-check=false  allow membership changes that would cause quorum loss
  --max-learners N               maximum number of members added with --learner (no limit)
  --cert-file F, --key-file F    TLS certificate and key for client connections
  --trusted-ca-file F            require client certificates, and verify them with this CA
  --client-cert-auth             use the common name of a client's certificate as its user name
  --peer-cert-file F, --peer-key-file F, --peer-trusted-ca-file F
                                 TLS certificate, key and CA for peer connections
  --auto-tls, --peer-auto-tls    generate self-signed certificates (encryption without authentication)
  --self-signed-cert-validity N  validity of self-signed certificates, in years (1)
  --client-crl-file F, --peer-crl-file F     certificate revocation lists
  --peer-cert-allowed-cn NAMES   common names allowed in peer certificates
  --peer-skip-client-san-verification        do not compare a peer's certificate with its source address
  --tls-min-version V, --tls-max-version V   TLS1.2 or TLS1.3 (both are enabled)
  --cipher-suites NAMES          TLS 1.2 cipher suites, by their Go names
  --auth-token jwt,sign-method=M,priv-key=F,pub-key=F,ttl=D
                                 issue JWTs, which every member with the key accepts (simple)
  --auth-token-ttl SECONDS       how long a simple token is valid after its last use (300)
  --cors ORIGINS                 other origins whose web pages may use the JSON gateway, or * (none)
  --host-whitelist HOSTS         Host headers allowed in HTTP requests without TLS (*)
  --enable-grpc-gateway=false    disable the JSON gateway and the web page
  --heartbeat-interval MS, --election-timeout MS
                                 the timing of heartbeats and elections (adapts to the network)
  --preferred-leader NAME        the member that leads whenever it is up to date
  --snapshot-count N             take a snapshot after about N log entries (100000)
  --max-request-bytes N          maximum request size (1572864)
  --max-concurrent-streams N     maximum concurrent streams per connection (50000)
  --grpc-keepalive-interval D, --grpc-keepalive-timeout D
                                 idle time before a keepalive ping (2h), and its timeout (20s)
  --max-txn-ops N                maximum number of operations in a transaction (128)
  --quota-backend-bytes N        storage quota; -1: no limit (2147483648)
  --memory-bytes SIZE            memory budget, such as 512MiB (the limit of the
                                 container or of Node.js's heap). Other limits are derived from it.
                                 In each SIZE, K, M, G and T are powers of 1024: 2G is 2GiB
  --keys-in-memory-bytes SIZE    size of the key-value cache (1/16 of the memory, up to 128MiB)
  --memtable-bytes SIZE          flush the memtable to an SSTable at this size (2MiB to 16MiB)
  --auto-compaction-mode MODE    periodic, revision, or space (compact only when nearly full) (periodic)
  --auto-compaction-retention R  the history to keep: a time, such as 1h, or revisions (0: all)
  --watch-progress-notify-interval D  how often idle watches with progress_notify get the revision (10m)
  --corrupt-check-time D         how often members compare their keys (1h)
  --initial-corrupt-check        also compare the keys when this member starts
  --backup-dir DIR               take backups on a schedule, and keep them here. Members may share it
  --backup-interval D            the time between two backups (6h)
  --backup-keep N                number of valid backups to retain (8)
  --audit-log FILE               append a JSON line for each change, without values
  --warning-unary-request-duration D  log requests that take longer (300ms)
  --log-level LEVEL              debug, info, warn or error (info)
  --log-outputs LIST             stderr, stdout, systemd/journal or files (stderr)
  --log-format FORMAT            json or console (json)
  --enable-log-rotation          rotate log files, as configured by --log-rotation-config-json
  --unsafe-no-fsync              disable fsync. A power cut loses data
  --version                      print the etcd API version and the raftwright version

Defaults are in parentheses. Each flag has an environment variable, such as ETCD_DATA_DIR for --data-dir.
Other flags of etcd are accepted too: docs/store/configuration.md says which are ignored or refused.
`;

export async function serveCommand(args: readonly string[]): Promise<number> {
  if (args.some((arg) => ['--help', '-help', '-h'].includes(arg))) {
    process.stdout.write(help);
    return exitStatus.valid;
  }
  // Scripts read etcd's version from the first line.
  if (args.some((arg) => ['--version', '-version'].includes(arg))) {
    process.stdout.write(`etcd Version: ${apiVersion}\nraftwright Version: ${version}\n`);
    return exitStatus.valid;
  }
  let rawFlags: RawFlags;
  let flags: MemberFlags;
  try {
    rawFlags = readFlags(args, process.env);
    flags = memberFlagsOf(rawFlags);
  } catch (error) {
    if (error instanceof FlagError) throw new UsageError(error.message);
    throw error;
  }
  // Open the logs before setting the umask, because log collectors may run as other users.
  const output = await openLogOutputs(flags).catch((error: unknown) => {
    throw new UsageError(messageOf(error));
  });
  return await run(flags, rawFlags, output).finally(() => output.close());
}

async function run(flags: MemberFlags, rawFlags: RawFlags, output: LogOutput): Promise<number> {
  // The files contain all keys and password hashes, so other users must not read them.
  const socketMode = 0o777 & ~process.umask(0o077);
  const log = createLog(flags.logLevel, output, flags.logFormat);
  for (const { level, msg, fields } of flags.notices) log(level, msg, fields);
  if (flags.local > 0) return await runLocal(flags, rawFlags, output);
  surviveHangUp(log);
  log('info', 'starting a member', { version, 'memory-bytes': flags.thresholds.budgetBytes });
  applyMemoryBudget(flags.thresholds.budgetBytes);
  const member = await serve({ socketMode, ...flags }, log).catch((error: unknown) => {
    const { dataDir } = flags;
    const logFields = { error: failureOf(error, dataDir).text, 'data-dir': dataDir };
    log('fatal', 'the member cannot start', logFields);
    return null;
  });
  if (member === null) return 1;
  surviveSystemErrors(member, (reason) => {
    log('fatal', 'the member has stopped', { reason });
    // Flush the log synchronously, so that the failed member does no more work before the process exits.
    output.flushNow();
    process.exit(1);
  });
  watchLogOutput(member, output);
  void member.ready.then(() => notifySystemd(member.problems, log));
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.once(signal, () => {
      log('info', 'received signal; shutting down', { signal });
      void member
        .stop()
        .finally(() => output.close())
        .finally(() => exitBySignal(signal));
    });
  }
  return (await member.ended) === null ? exitStatus.valid : 1;
}
