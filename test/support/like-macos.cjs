// Imposes on this process those traits of macOS that no namespace gives. `.ci/imitate` preloads it.
const fs = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const net = require("node:net");
const os = require("node:os");
const path = require("node:path");
const { fileURLToPath } = require("node:url");

const { existsSync, readdirSync, realpathSync } = fs;
/** As TMPDIR spells it, and with its links resolved. */
const TEMPORARY = [os.tmpdir(), realpathSync(os.tmpdir())];
/** The size of `sun_path`. */
const SOCKET_PATH_BYTES = 104;

/** The name under which `file` is stored in a temporary directory that ignores case, but keeps it. */
function stored(file) {
  const [parent, name] = [path.dirname(file), path.basename(file)];
  if (TEMPORARY.includes(file) || existsSync(file)) return file;
  const directory = stored(parent);
  try {
    return path.join(directory, readdirSync(directory).find((one) => one.toLowerCase() === name.toLowerCase()) ?? name);
  } catch {
    return path.join(directory, name);
  }
}

function redirect(given) {
  if (typeof given !== "string" && !(given instanceof URL && given.protocol === "file:")) return given;
  const file = path.resolve(typeof given === "string" ? given : fileURLToPath(given));
  if (/^\/(proc|sys)(\/|$)/.test(file)) return `/missing${file}`;
  if (!TEMPORARY.some((directory) => file.startsWith(`${directory}/`))) return given;
  const found = stored(file);
  return found === file ? given : found;
}

/** The functions of node:fs that take paths, by the positions of these. Node's own `realpath` keeps the given case. */
const PATHS = [
  [[0], "access appendFile chmod exists lstat mkdir open opendir readdir readFile readlink rm rmdir stat statfs"],
  [[0], "truncate unlink utimes writeFile"],
  [[1], "symlink"],
  [[0, 1], "copyFile link rename"],
];
for (const [positions, names] of PATHS) {
  for (const name of names.split(" ")) {
    for (const [owner, key] of [
      [fs, name],
      [fs, `${name}Sync`],
      [fs.promises, name],
    ]) {
      if (owner[key] === undefined) continue;
      const redirected = (args) => args.map((arg, i) => (positions.includes(i) ? redirect(arg) : arg));
      owner[key] = new Proxy(owner[key], { apply: (real, self, args) => Reflect.apply(real, self, redirected(args)) });
    }
  }
}
for (const key of ["realpath", "realpathSync"]) {
  fs[key] = new Proxy(fs[key], {
    apply(real, self, [file, ...rest]) {
      const found = redirect(file);
      if (key === "realpath" || found === file) return real.call(self, found, ...rest);
      return path.join(path.dirname(real.call(self, found)), path.basename(String(file)));
    },
  });
  const { native } = fs[key];
  fs[key].native = (file, ...rest) => native(redirect(file), ...rest);
}

const listen = Reflect.get(net.Server.prototype, "listen");
net.Server.prototype.listen = function (...args) {
  const file = args[0]?.path ?? args[0];
  if (typeof file !== "string" || Buffer.byteLength(file) < SOCKET_PATH_BYTES) return listen.apply(this, args);
  throw Object.assign(new Error(`listen EINVAL: like macOS, ${file} is too long`), { code: "EINVAL" });
};

/** Node and the installed packages, which load Linux's binaries, still see Linux. */
function platform() {
  const [prepareStackTrace, stackTraceLimit] = [Reflect.get(Error, "prepareStackTrace"), Error.stackTraceLimit];
  const trace = {};
  Object.assign(Error, { prepareStackTrace: (_, sites) => sites, stackTraceLimit: 1 });
  Error.captureStackTrace(trace, platform);
  const caller = trace.stack[0]?.getFileName() ?? "";
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return /^node:|\/node_modules\/(?!vivarium\/)/.test(caller) ? "linux" : "darwin";
}
Object.defineProperty(process, "platform", { get: platform, enumerable: true, configurable: true });
syncBuiltinESMExports();
