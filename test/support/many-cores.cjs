// Lets Node report 16 cores, as it does in a small container on a large host. `.ci/imitate` preloads it.
const { syncBuiltinESMExports } = require("node:module");
const os = require("node:os");

const cores = Array(16).fill(os.cpus()[0]);
Object.assign(os, { cpus: () => cores, availableParallelism: () => cores.length });
syncBuiltinESMExports();
