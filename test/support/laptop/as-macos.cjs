/** A preload that makes Node.js on Linux behave as on macOS, in the ways that README.md lists. */

const dns = require('node:dns');
const fs = require('node:fs');
const { Server } = require('node:net');
const os = require('node:os');

Object.defineProperty(process, 'platform', { value: 'darwin' });

// libuv subtracts two times in whole seconds. (uv_uptime in src/unix/darwin.c)
const { uptime } = os;
os.uptime = () => Math.floor(uptime());

// Unmounting /proc would be less like macOS. On Linux it also breaks `ps`, `lsof`, /dev/fd, `os.cpus()` and
// `process.memoryUsage()`, which all work there.
const linuxPath = /^\/(proc|sys|dev\/full|dev\/shm)(\/|$)/;
const hide = (path) => (linuxPath.test(path) ? `/absent${path}` : path);
const takesPath =
  /^(access|exists|lstat|open|opendir|readdir|readFile|readlink|realpath|stat|statfs)(Sync)?$/;

for (const api of [fs, fs.promises]) {
  for (const name of Object.keys(api).filter((key) => takesPath.test(key))) {
    api[name] = new Proxy(api[name], {
      apply: (original, self, [path, ...rest]) => original.call(self, hide(path), ...rest),
    });
  }
}

/** The default of kern.ipc.somaxconn. */
const maxBacklog = 128;
/** UV_TCP_REUSEPORT */
const reusePort = 2;

/** For each TCP listener on the port, in any process, whether its address is a wildcard. (proc_net(5)) */
function wildcardsOn(port) {
  // The second slash gets past `hide`.
  const tables = ['//proc/net/tcp', '//proc/net/tcp6']
    .filter((path) => fs.existsSync(path))
    .map((path) => fs.readFileSync(path, 'latin1'))
    .join('');
  return [...tables.matchAll(/: (\w+):(\w+) \w+:\w+ 0A /g)]
    .filter(([, , hexPort]) => Number.parseInt(hexPort, 16) === port)
    .map(([, address]) => /^0+$/.test(address));
}

// With SO_REUSEADDR, which libuv sets, BSD lets a wildcard address and a specific address share a port. (in6_pcbbind in
// XNU) Linux needs SO_REUSEPORT for that. It would also allow the same address twice, so such a bind goes without it.
const listen = Server.prototype._listen2;
Server.prototype._listen2 = function (address, port, family, backlog, fd, flags) {
  const isWildcard = [null, '::', '0.0.0.0'].includes(address);
  const mayShare = port === 0 || (port > 0 && !wildcardsOn(port).includes(isWildcard));
  const allFlags = mayShare ? flags | reusePort : flags;
  const capped = Math.min(backlog || maxBacklog, maxBacklog);
  return listen.call(this, address, port, family, capped, fd, allFlags);
};

// localhost resolves to ::1 first. (https://github.com/nodejs/node/issues/40537)
const loopbacks = [
  { address: '::1', family: 6 },
  { address: '127.0.0.1', family: 4 },
];
dns.lookup = new Proxy(dns.lookup, {
  apply(original, self, args) {
    const [host, options] = args;
    if (host !== 'localhost' || (options?.family ?? options) === 4)
      return original.apply(self, args);
    const result = options?.all ? [loopbacks] : ['::1', 6];
    process.nextTick(args.at(-1), null, ...result);
  },
});

require('node:module').syncBuiltinESMExports();
