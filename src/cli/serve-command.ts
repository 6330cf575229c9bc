/** `raftwright serve`: runs a member of the store, or several in one terminal. */

import { messageOf } from '../common/message-of.ts';
import { version } from '../common/version.ts';
import { FlagFault } from '../store/server/config/flag-values.ts';
import { type MemberFlags, memberFlagsOf } from '../store/server/config/flags.ts';
import type { Given } from '../store/server/config/given.ts';
import { readFlags } from '../store/server/config/read-flags.ts';
import { apiVersion } from '../store/server/config/version.ts';
import { failureOf } from '../store/server/log/advice.ts';
import { surviveSystemErrors } from '../store/server/log/failed-tasks.ts';
import { type LogOutput, openLogOutputs } from '../store/server/log/log-outputs.ts';
import { logAbove } from '../store/server/log/logger.ts';
import { serve } from '../store/server/serve.ts';
import { compileEarly } from './compile-early.ts';
import { exitStatus, UsageError } from './exit-status.ts';
import { fitGarbageCollector } from './garbage-collector.ts';
import { notifySystemd } from './notify-systemd.ts';
import { endAfter } from './process-one.ts';
import { runLocal } from './serve-local.ts';
import { surviveHangUp, watchLogOutput } from './staying-up.ts';

const help = `Usage: raftwright serve [flags]

Runs a member of a replicated key-value store that speaks the etcd v3 API. Without flags, it is a
store of one member at http://127.0.0.1:2379 with its data in ./raftwright.data.

  --local N                      run N members in this terminal, for trying things out
  --config-file FILE             etcd's YAML or JSON, instead of its flags and variables
  --name NAME                    this member's name (default)
  --data-dir DIR                 its data (raftwright.data)
  --wal-dir DIR                  its Raft log, for example on a faster disk (in --data-dir)
  --listen-client-urls URLS      where it serves clients: http, https, unix, unixs (http://127.0.0.1:2379)
  --advertise-client-urls URLS   where clients reach it, if that differs
  --listen-client-http-urls URLS more addresses for clients, for example for HTTP alone
  --listen-metrics-urls URLS     more addresses for /metrics and health checks, without keys
  --listen-peer-urls URLS        where it listens to other members (http://127.0.0.1:2380)
  --initial-cluster LIST         all members: n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,…
  --initial-cluster-state S      existing for a member that was added to a running cluster (new)
  --initial-cluster-token TEXT   a name for the cluster, if several run on one network
  --initial-advertise-peer-urls URLS  where other members reach it (as in --initial-cluster)
  --discovery-srv DOMAIN         find the members in the SRV records _etcd-server[-ssl]._tcp.DOMAIN
  --discovery-endpoints LIST, --discovery-token TEXT
                                 find the members at another store, where each one registers
  --rejoin                       return to the cluster after its data was lost, rolled back or damaged
  --force-new-cluster            become the only member, with its data, after a majority is lost
  --strict-reconfig-check=false  allow changes of members that leave no working majority
  --max-learners N               the most members that are added with --learner (no limit)
  --cert-file F, --key-file F    the certificate for https addresses of clients
  --trusted-ca-file F            clients must show a certificate of this authority
  --client-cert-auth             the common name in a client's certificate is its user
  --peer-cert-file F, --peer-key-file F, --peer-trusted-ca-file F
                                 the certificates for https addresses of members
  --auto-tls, --peer-auto-tls    make self-signed certificates: they encrypt, but prove no identity
  --self-signed-cert-validity N  the years for which they are valid (1)
  --client-crl-file F, --peer-crl-file F     refuse these revoked certificates
  --peer-cert-allowed-cn NAMES   members must have one of these common names
  --tls-min-version V, --tls-max-version V   TLS1.2 or TLS1.3 (both are on)
  --cipher-suites NAMES          the suites of TLS 1.2, as Go names them
  --auth-token jwt,sign-method=M,priv-key=F,pub-key=F,ttl=D
                                 sign tokens, so that each member with the key accepts them (simple)
  --auth-token-ttl SECONDS       how long a simple token is valid after its last use (300)
  --cors ORIGINS                 the web pages that may use the JSON gateway (*)
  --host-whitelist HOSTS         the hosts that HTTP requests without TLS may name (*)
  --enable-grpc-gateway=false    serve neither the JSON gateway nor the page
  --heartbeat-interval MS, --election-timeout MS
                                 the timing of heartbeats and elections (adapts to the network)
  --preferred-leader NAME        the member that leads whenever it is up to date
  --snapshot-count N             take a snapshot after about N log entries (100000)
  --max-request-bytes N          the longest request (1572864)
  --max-concurrent-streams N     the most open calls of one connection (50000)
  --grpc-keepalive-interval D, --grpc-keepalive-timeout D
                                 the idle time before a ping (2h), and the time for its answer (20s)
  --max-txn-ops N                the most operations in a transaction (128)
  --quota-backend-bytes N        how large the state may become; -1: no limit (2147483648)
  --memory-bytes SIZE            the memory that it may use, such as 512MiB (the limit of its
                                 container or of Node.js's heap). Other limits follow from it.
                                 In each SIZE, K, M, G and T are powers of 1024: 2G is 2GiB
  --keys-in-memory-bytes SIZE    the cache of keys and values (1/16 of the memory, up to 128MiB)
  --memtable-bytes SIZE          write changes to a table at this size (1/64, up to 16MiB)
  --auto-compaction-mode MODE    periodic, revision, or space: only when the store is nearly full (periodic)
  --auto-compaction-retention R  the history to keep: a time, such as 1h, or revisions (0: all)
  --watch-progress-notify-interval D  how often idle watches with progress_notify get the revision (10m)
  --corrupt-check-time D         how often members compare their keys (1h)
  --initial-corrupt-check        also compare the keys when this member starts
  --backup-dir DIR               take backups by schedule, and keep them here. Members may share it
  --backup-interval D            the time between two backups (6h)
  --backup-keep N                how many good backups stay (8)
  --audit-log FILE               append a JSON line for each change, without values
  --warning-unary-request-duration D  log requests that take longer (300ms)
  --log-level LEVEL              debug, info, warn or error (info)
  --log-outputs LIST             stderr, stdout, systemd/journal or files (stderr)
  --log-format FORMAT            json or console (json)
  --enable-log-rotation          rotate log files, as --log-rotation-config-json says
  --unsafe-no-fsync              do not wait for the disk. A power cut loses data
  --version                      print the version of its etcd API, and of raftwright

Defaults are in parentheses. Each flag has a variable, such as ETCD_DATA_DIR for --data-dir.
docs/store/configuration.md has all flags of etcd.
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
  let given: Given;
  let flags: MemberFlags;
  try {
    given = readFlags(args, process.env);
    flags = memberFlagsOf(given);
  } catch (error) {
    if (error instanceof FlagFault) throw new UsageError(error.message);
    throw error;
  }
  // Before the umask, because programs of other users collect logs.
  const output = await openLogOutputs(flags).catch((error: unknown) => {
    throw new UsageError(messageOf(error));
  });
  return await run(flags, given, output).finally(() => output.close());
}

async function run(flags: MemberFlags, given: Given, output: LogOutput): Promise<number> {
  // The files contain all keys and password hashes, so other users must not read them.
  const socketMode = 0o777 & ~process.umask(0o077);
  const log = logAbove(flags.logLevel, output, flags.logFormat);
  for (const { level, msg, fields } of flags.remarks) log(level, msg, fields);
  if (flags.local > 0) return await runLocal(flags, given, output);
  surviveHangUp(log);
  log('info', 'starting a member', { version, 'memory-bytes': flags.thresholds.budgetBytes });
  fitGarbageCollector(flags.thresholds.budgetBytes);
  const running = await serve({ socketMode, ...flags }, log).catch((error: unknown) => {
    const { dataDir } = flags;
    const told = { error: failureOf(error, dataDir).text, 'data-dir': dataDir };
    log('fatal', 'the member cannot start', told);
    return null;
  });
  if (running === null) return 1;
  surviveSystemErrors(running, (reason) => {
    log('fatal', 'the member has stopped', { reason });
    // The process must not go on while a file takes this line.
    output.flushNow();
    process.exit(1);
  });
  watchLogOutput(running, output);
  // Most code of a start runs only once, and is not worth compiling.
  void running.ready.then(compileEarly);
  void running.ready.then(() => notifySystemd(running.problems, log));
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.once(signal, () => {
      log('info', 'received signal; shutting down', { signal });
      void running
        .stop()
        .finally(() => output.close())
        .finally(() => endAfter(signal));
    });
  }
  return (await running.ended) === null ? exitStatus.valid : 1;
}
