/**
 * A preload that hides /proc and /sys from `node:fs`.
 *
 * Unmounting /proc would be less like macOS. On Linux it also breaks `ps`, `lsof`, /dev/fd, `os.cpus()` and
 * `process.memoryUsage()`, which all work there.
 */

const fs = require('node:fs');

const takesPath =
  /^(access|exists|lstat|open|opendir|readdir|readFile|readlink|realpath|stat|statfs)(Sync)?$/;

const hide = (path) => (/^\/(proc|sys)(\/|$)/.test(path) ? `/absent${path}` : path);

for (const api of [fs, fs.promises]) {
  for (const name of Object.keys(api).filter((key) => takesPath.test(key))) {
    api[name] = new Proxy(api[name], {
      apply: (original, self, [path, ...rest]) => original.call(self, hide(path), ...rest),
    });
  }
}
require('node:module').syncBuiltinESMExports();
