/** For each row of the table of resources, a server's status just before its threshold, and just beyond it. */
const DAY = 86_400_000;

function statusWith(description: object, { acceptedEpoch = 1, counter = 0 } = {}) {
  const tree = { memoryBytes: 300, busyParents: [1], cversion: () => counter, path: () => "/a" };
  const config = { description: { dataDir: "/data", dataLogDir: "/log", ...description } };
  return { config, state: { tree, config }, acceptedEpoch };
}

export const SHORTAGES = {
  disk: [201, 199].map((free) =>
    statusWith({ volumes: () => ({ snapshot: { free: 900, size: 1000 }, log: { free, size: 1000 } }) }),
  ),
  // The copy of the tree takes another 300.
  memory: [499, 501].map((used) => statusWith({ memory: () => ({ used, limit: 1000 }) })),
  "JavaScript heap": [599, 601].map((used) => statusWith({ heap: () => ({ used, limit: 1000 }) })),
  "file descriptors": [599, 601].map((open) => statusWith({ fileDescriptors: () => [open, 1000] })),
  certificates: [31, 29].map((days) => statusWith({ certificates: () => [{ left: days * DAY, lifetime: 365 * DAY }] })),
  "sequence counters": [2 ** 30 - 1, 2 ** 30].map((counter) => statusWith({}, { counter })),
  epochs: [2 ** 20 - 1, 2 ** 20].map((acceptedEpoch) => statusWith({}, { acceptedEpoch })),
};
