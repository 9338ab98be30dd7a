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

/** The columns of the table of request types. */
export type RequestType = {
  /** What its body begins with: a path, a whole create request (whose path comes first), a multi's header, or neither. */
  readonly body: "path" | "create" | "multi" | "other";
  /**
   * Whether a client with retries sends it again when its outcome is unknown. `pzxid` and `mzxid`: only if that field,
   * of the parent or of the node, shows that it was not applied.
   */
  readonly retry: "always" | "pzxid" | "mzxid" | "never";
  /** It is a program's own read or write, at which the testing kit and `vivarium chaos` place faults. */
  readonly faults: boolean;
  /** Its name in `cons` (Java: Request.op2String, cut to what `cons` shows). */
  readonly cons: string;
} & (
  | {
      /** The client's own server answers a read. server/clients/requests.ts handles or refuses each of the others. */
      readonly kind: "read" | "other";
    }
  | {
      /** A write becomes a txn. */
      readonly kind: "write";
      /** Its operation in the audit log, or null if it is not logged. */
      readonly audit: string | null;
    }
);

// Every bundle of the client contains this table, so its cells are short and hold no code.
const TABLE = {
  notification: { kind: "other", body: "other", retry: "never", faults: false, cons: "NA" },
  create: { kind: "write", body: "create", retry: "pzxid", faults: true, cons: "CREA", audit: "create" },
  delete: { kind: "write", body: "path", retry: "pzxid", faults: true, cons: "DELE", audit: "delete" },
  exists: { kind: "read", body: "path", retry: "always", faults: true, cons: "EXIS" },
  getData: { kind: "read", body: "path", retry: "always", faults: true, cons: "GETD" },
  setData: { kind: "write", body: "path", retry: "mzxid", faults: true, cons: "SETD", audit: "setData" },
  getACL: { kind: "read", body: "path", retry: "always", faults: true, cons: "GETA" },
  setACL: { kind: "write", body: "path", retry: "never", faults: true, cons: "SETA", audit: "setAcl" },
  getChildren: { kind: "read", body: "path", retry: "always", faults: true, cons: "GETC" },
  sync: { kind: "other", body: "path", retry: "always", faults: true, cons: "SYNC" },
  ping: { kind: "read", body: "other", retry: "never", faults: false, cons: "PING" },
  getChildren2: { kind: "read", body: "path", retry: "always", faults: true, cons: "GETC" },
  check: { kind: "other", body: "path", retry: "never", faults: false, cons: "CHEC" },
  multi: { kind: "write", body: "multi", retry: "never", faults: true, cons: "MULT", audit: "multiOperation" },
  create2: { kind: "write", body: "create", retry: "pzxid", faults: true, cons: "CREA", audit: "create" },
  reconfig: { kind: "write", body: "other", retry: "never", faults: false, cons: "RECO", audit: "reconfig" },
  checkWatches: { kind: "read", body: "path", retry: "never", faults: false, cons: "CHKW" },
  removeWatches: { kind: "read", body: "path", retry: "never", faults: true, cons: "REMW" },
  createContainer: { kind: "write", body: "create", retry: "pzxid", faults: true, cons: "CREA", audit: "create" },
  deleteContainer: { kind: "write", body: "path", retry: "never", faults: false, cons: "DELE", audit: null },
  createTTL: { kind: "write", body: "create", retry: "pzxid", faults: true, cons: "CREA", audit: "create" },
  multiRead: { kind: "read", body: "multi", retry: "always", faults: true, cons: "MLTR" },
  auth: { kind: "other", body: "other", retry: "never", faults: false, cons: "NA" },
  setWatches: { kind: "read", body: "other", retry: "never", faults: false, cons: "SETW" },
  sasl: { kind: "other", body: "other", retry: "never", faults: false, cons: "NA" },
  getEphemerals: { kind: "read", body: "path", retry: "always", faults: true, cons: "GETE" },
  getAllChildrenNumber: { kind: "read", body: "path", retry: "always", faults: true, cons: "GETACN" },
  setWatches2: { kind: "read", body: "other", retry: "never", faults: false, cons: "STW2" },
  addWatch: { kind: "read", body: "path", retry: "always", faults: true, cons: "ADDW" },
  whoAmI: { kind: "read", body: "other", retry: "always", faults: false, cons: "HOMI" },
  createSession: { kind: "other", body: "other", retry: "never", faults: false, cons: "SESS" },
  closeSession: { kind: "other", body: "other", retry: "never", faults: false, cons: "CLOS" },
  error: { kind: "other", body: "other", retry: "never", faults: false, cons: "NA" },
} as const;

type NamesOfKind<Kind> = { [Name in OpName]: (typeof TABLE)[Name]["kind"] extends Kind ? Name : never }[OpName];
export type ReadOpCode = (typeof OpCode)[NamesOfKind<"read">];
export type WriteOpCode = (typeof OpCode)[NamesOfKind<"write">];

const ROWS: Readonly<Record<OpName, RequestType>> = TABLE;
const BY_CODE = new Map<number, RequestType>(
  Object.entries(OpCode).map(([name, code]) => [code, ROWS[name as OpName]]),
);

/** The row of a type, or undefined for a code that ZooKeeper does not have. */
export function requestType(code: number): RequestType | undefined {
  return BY_CODE.get(code);
}

/** The codes of the types whose row matches. */
export function codesWhere(matches: (row: RequestType) => boolean): ReadonlySet<number> {
  return new Set([...BY_CODE].filter(([, row]) => matches(row)).map(([code]) => code));
}

// The client uses neither set, and the annotations let its bundler leave them out.
export const READS: ReadonlySet<number> = /* @__PURE__ */ codesWhere(({ kind }) => kind === "read");
export const WRITES: ReadonlySet<number> = /* @__PURE__ */ codesWhere(({ kind }) => kind === "write");

export function beginsWithPath(code: number): boolean {
  const body = requestType(code)?.body;
  return body === "path" || body === "create";
}

const NAMES = new Map<number, string>(Object.entries(OpCode).map(([name, code]) => [code, name]));

/** ZooKeeper's name of a type, or `unknown N`. */
export function opName(code: number): string {
  return NAMES.get(code) ?? `unknown ${code}`;
}
