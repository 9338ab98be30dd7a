/** Request and transaction types (Java: ZooDefs.OpCode). */
export const OpCode = {
  notification: 0,
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getACL: 6,
  setACL: 7,
  getChildren: 8,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  check: 13,
  multi: 14,
  create2: 15,
  reconfig: 16,
  checkWatches: 17,
  removeWatches: 18,
  createContainer: 19,
  deleteContainer: 20,
  createTTL: 21,
  multiRead: 22,
  auth: 100,
  setWatches: 101,
  sasl: 102,
  getEphemerals: 103,
  getAllChildrenNumber: 104,
  setWatches2: 105,
  addWatch: 106,
  whoAmI: 107,
  createSession: -10,
  closeSession: -11,
  error: -1,
} as const;
export type OpCode = (typeof OpCode)[keyof typeof OpCode];
type OpName = keyof typeof OpCode;

/**
 * A read is answered by the client's own server, and a write becomes a txn. The others have a path of their own in
 * server/clients/requests.ts, or are refused there.
 */
const KINDS = {
  notification: "other",
  create: "write",
  delete: "write",
  exists: "read",
  getData: "read",
  setData: "write",
  getACL: "read",
  setACL: "write",
  getChildren: "read",
  sync: "other",
  ping: "read",
  getChildren2: "read",
  check: "other",
  multi: "write",
  create2: "write",
  reconfig: "write",
  checkWatches: "read",
  removeWatches: "read",
  createContainer: "write",
  deleteContainer: "write",
  createTTL: "write",
  multiRead: "read",
  auth: "other",
  setWatches: "read",
  sasl: "other",
  getEphemerals: "read",
  getAllChildrenNumber: "read",
  setWatches2: "read",
  addWatch: "read",
  whoAmI: "read",
  createSession: "other",
  closeSession: "other",
  error: "other",
} as const;

type NamesOfKind<Kind> = { [Name in OpName]: (typeof KINDS)[Name] extends Kind ? Name : never }[OpName];
export type ReadOpCode = (typeof OpCode)[NamesOfKind<"read">];
export type WriteOpCode = (typeof OpCode)[NamesOfKind<"write">];

// The client uses neither set, and the annotations let its bundler leave them out.
export const READS: ReadonlySet<number> = /* @__PURE__ */ codesOfKind("read");
export const WRITES: ReadonlySet<number> = /* @__PURE__ */ codesOfKind("write");

function codesOfKind(kind: "read" | "write"): Set<number> {
  const names = Object.keys(OpCode) as OpName[];
  return new Set(names.filter((name) => KINDS[name] === kind).map((name) => OpCode[name]));
}

const NAMES = new Map<number, string>(Object.entries(OpCode).map(([name, code]) => [code, name]));

/** ZooKeeper's name of a type, or `unknown N`. */
export function opName(code: number): string {
  return NAMES.get(code) ?? `unknown ${code}`;
}
