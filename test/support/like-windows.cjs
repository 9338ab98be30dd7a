// Imposes the limits of Windows on this process: preload it with `node -r`, or call it and later what it returns.
const { ChildProcess } = require("node:child_process");
const fs = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const os = require("node:os");
const path = require("node:path");

const failure = (code, syscall) => Object.assign(new Error(`${code}: like Windows, ${syscall}`), { code, syscall });
const { O_WRONLY, O_RDWR, O_APPEND } = fs.constants;

function imitateWindows() {
  const undo = [];
  const replace = (owner, name, make) => {
    const before = Object.getOwnPropertyDescriptor(owner, name);
    undo.push(() => Object.defineProperty(owner, name, before));
    Object.defineProperty(owner, name, {
      value: make(owner[name]),
      enumerable: before.enumerable,
      configurable: true,
      writable: true,
    });
  };
  /** Both forms of a call of node:fs fail with the code that `codeOf` returns. */
  const refuse = (name, codeOf) => {
    replace(fs, name, (real) => (...args) => {
      const code = codeOf(...args);
      return code ? process.nextTick(args.at(-1), failure(code, name)) : real(...args);
    });
    replace(fs, `${name}Sync`, (real) => (...args) => {
      const code = codeOf(...args);
      if (code) throw failure(code, name);
      return real(...args);
    });
  };

  const open = new Map();
  const opened = (fd, file, flags = "r") => {
    const writes = typeof flags === "string" ? flags !== "r" : (flags & (O_WRONLY | O_RDWR)) !== 0;
    const appends = typeof flags === "string" ? flags.startsWith("a") : (flags & O_APPEND) !== 0;
    open.set(fd, { file: path.resolve(String(file)), writes, appends });
    return fd;
  };
  const isOpen = (file) => [...open.values()].some((one) => one.file === path.resolve(String(file)));
  const isImitation = process.platform !== "win32";
  /** Windows also opens a directory for writing. */
  const native = (file, flags) =>
    isImitation && flags === "r+" && fs.statSync(file, { throwIfNoEntry: false })?.isDirectory() ? "r" : flags;
  replace(fs, "openSync", (real) => (file, flags, mode) => opened(real(file, native(file, flags), mode), file, flags));
  replace(fs, "open", (real) => (file, ...rest) => {
    const done = rest.pop();
    const [flags = "r", mode] = rest;
    real(file, native(file, flags), mode, (error, fd) => done(error, error ? fd : opened(fd, file, flags)));
  });
  replace(fs, "closeSync", (real) => (fd) => (open.delete(fd), real(fd)));
  replace(fs, "close", (real) => (fd, done) => {
    const entry = open.get(fd);
    real(fd, (error) => {
      if (open.get(fd) === entry) open.delete(fd);
      done?.(error);
    });
  });

  for (const name of ["fsync", "fdatasync"]) refuse(name, (fd) => open.get(fd)?.writes === false && "EPERM");
  refuse("ftruncate", (fd) => open.get(fd)?.appends && "EPERM");
  refuse("rename", (_from, to) => isOpen(to) && "EPERM");
  refuse("unlink", (file) => isOpen(file) && "EBUSY");
  refuse("readFile", (file) => String(file).startsWith("/proc/") && "ENOENT");

  const temporary = os.tmpdir();
  replace(os, "tmpdir", () => () => temporary);
  replace(process, "platform", () => "win32");
  // There are no process groups, and every signal ends a process at once.
  replace(process, "kill", (real) => (pid, signal) => {
    if (pid < 0) throw failure("ESRCH", "kill");
    return real.call(process, pid, signal === 0 ? 0 : "SIGKILL");
  });
  replace(
    ChildProcess.prototype,
    "kill",
    (real) =>
      function () {
        return real.call(this, "SIGKILL");
      },
  );
  syncBuiltinESMExports();
  return () => {
    for (const restore of undo.reverse()) restore();
    syncBuiltinESMExports();
  };
}

if (module.isPreloading) imitateWindows();
module.exports = imitateWindows;
