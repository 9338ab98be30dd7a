/** Everything that an import can do about a node, and what the operator is told. decide.ts chooses the rows. */
import { linkTo } from "../../core/base/manual.ts";

/**
 * A name begins with the kind and the action that `-list` prints. The text follows the count in the preview. Rows without
 * a text appear in its warnings or questions.
 */
export const ROWS = {
  "missing create": "missing, and will be created",
  "missing skip": "missing, and will be left out",
  "missing skip deleted": "deleted since, and will stay so",
  "data replace": "with other data, which will be OVERWRITTEN",
  "data replace placeholder": "created again without data, and will get the exported data",
  "data keep": "with other data, which will be kept (-data replaces it)",
  "data keep placeholder": "created again without data and with a wider ACL, and will stay so (-acls restores both)",
  "data keep survivor": "never deleted, and with other data, which will be kept",
  "data keep ephemeral": "with other data, which will be kept (they are ephemeral)",
  "acl replace": "with another ACL, which will be REPLACED",
  "acl keep": "with another ACL, which will be kept (-acls replaces it)",
  "acl keep exempt": "with another ACL, which will be kept (they are ephemeral, or were never deleted)",
  "acl keep changed": "given a third ACL since, which will be kept",
  "acl keep unchanged": "with the ACL that the session set, which they had before too",
  "displaced replace": "displaced by newer nodes, which will be OVERWRITTEN (-counters -renumber keeps both)",
  "displaced renumber": "displaced by newer nodes with the same names, and will come back under new numbers",
  "displaced skip": "displaced by newer nodes with the same names, and will be left out",
  "displaced fail": "displaced by newer nodes, and will stay LOST (-counters -renumber brings them back)",
  "displaced fail unreadable": "displaced, for which the import will FAIL, because this client may not look for copies",
  "ambiguous keep": "",
  "newer append": "newer, with reused numbers, and will be MOVED behind the restored nodes",
  "newer fail": "newer, with reused numbers",
  "passed append": "",
  "passed fail": "",
  "consumed skip": "deleted by a client after an earlier import, and will be left out",
  "doubtful create": "perhaps consumed after an earlier import, and will be created",
  "doubtful skip": "perhaps consumed after an earlier import, and will be left out",
  "doubtful fail": "perhaps consumed after an earlier import",
  "renumbered keep": "renumbered by an earlier import",
  "counter advance": "with a lower sequence counter, which will be advanced",
  "counter keep": "",
  "counter skip": "with a sequence counter that is over the -limit, and will stay BEHIND",
  "counter fail": "with a sequence counter that is over the -limit, for which the import will FAIL",
  "version advance": "with a lower version, which will be advanced",
  "version skip": "with a version that is over the -limit, and will stay BEHIND",
  "version fail": "with a version that is over the -limit, for which the import will FAIL",
  "counter skip guessed": "with a child's number that is over the -limit, so that the sequence counter stays behind",
  "recreated keep": "",
  "recreated keep acl": "created again since, and will keep their ACL",
  "unfinished finish": "left by an interrupted import, and will get their final ACL",
  "unreadable keep": "whose data this client may not read",
  "unreadable keep until acl": "whose data this client may not read before their ACL is back",
  "unreadable keep changed": "no longer with the ACL that the session set, and will keep their present one",
  "unreadable fail": "for which the import will FAIL, because this client may not read enough to compare them",
  "ephemeral skip": "ephemeral, which only their clients can create again",
  "reserved skip": "in /zookeeper, and will be left out",
} as const;

export type Row = keyof typeof ROWS;
export const ALL_ROWS = Object.keys(ROWS) as Row[];
export const rowsOf = (kind: string): Row[] => ALL_ROWS.filter((row) => row.startsWith(`${kind} `));
export const isWrite = (row: Row): boolean => !["keep", "skip", "fail"].includes(row.split(" ")[1]!);

export const DISPLACED: readonly Row[] = rowsOf("displaced").filter((row) => row !== "displaced replace");
/** These rows hold for the node's descendants too. */
export const OF_SUBTREE: Row[] = [...DISPLACED, "renumbered keep", "consumed skip", "doubtful skip", "doubtful fail"];

export interface Reason {
  readonly code: string;
  readonly message: string;
}

export const LOG_IN: string = `The import needs a login with ADMIN and the other permissions on these nodes, or the super user: see ${linkTo("superUser")}. Log in with addauth, and repeat the import`;
export const UNREADABLE: Reason = {
  code: "UNREADABLE",
  message: `NOAUTH: this client may not read enough to compare them. ${LOG_IN}`,
};
export const DOUBTFUL: Reason = {
  code: "DOUBTFUL",
  message: "they may have been created, and consumed by a client. Repeat the import to see the choices",
};

/** The import does the rest, and exits with 1. `steps` is the greatest distance of a counter or version. */
export function failureOf(row: Row, steps: number): Reason | undefined {
  if (row === "unreadable fail" || row === "displaced fail unreadable") return UNREADABLE;
  if (row === "doubtful fail") return DOUBTFUL;
  const lost = "newer nodes have their names. Repeat the import with -counters -renumber";
  if (row === "displaced fail") return { code: "DISPLACED", message: `${lost}, or give them up with -skip displaced` };
  const message = `over the limit. Repeat the import with -limit ${steps}, or accept that with -skip over-limit`;
  return row === "counter fail" || row === "version fail" ? { code: "OVERLIMIT", message } : undefined;
}

/** They are no failure, but the application may not be as before, so the last lines name them. */
export const KEPT: Readonly<Partial<Record<Row, string>>> = {
  "data keep":
    "whose data differs from the export. To overwrite all data that is named here, import with only -data -skip missing",
  "data keep placeholder":
    "without the exported data, because more clients may read them now. Add -acls to restore both",
  "data keep survivor": "whose data differs from the export. They were never deleted, but -data would overwrite them",
  "data keep ephemeral": "whose data differs from the export. They are ephemeral, so no flag replaces it",
  "unreadable keep": "whose data this client could not compare. Log in with addauth to do so",
  "missing skip deleted": "that had been deleted since",
  "acl keep unchanged": "whose ACL the session did not change. If an earlier session had set it wrongly, undo that too",
  "recreated keep acl": "that had been created again since",
  "acl keep changed": "with a third ACL. If that was a mistake too, undo it first, and then repeat this import",
  "unreadable keep changed": "with an ACL that this client may not read, and that is not the one that the session set",
};

/** Only the operator can decide these. Until a flag does, the import changes nothing, and exits with 1. */
export const QUESTIONS: readonly { rows: Row[]; about: string; advice: string[] }[] = [
  {
    rows: ["newer fail", "passed fail"],
    about: "with reused numbers",
    advice: [
      "If the application takes every child, as from a queue, or stores the names of these nodes, add -skip newer. They keep their numbers, and a reader that goes on from a stored position may never see them.",
      "If it reads them as a log from a stored position, and does not store their names, add -append. They move to the end under new names, and a reader may see them a second time.",
      "Where their parents need different choices, export and import those subtrees one by one.",
    ],
  },
  {
    rows: ["doubtful fail"],
    about: "in doubt",
    advice: [
      "An earlier import may have created them, and a client may have consumed them since.",
      "If the application has had them all, add -skip doubtful. They are left out.",
      "If it has had none, or may get them twice, add -doubtful. They are created.",
      "Otherwise, remove those that it has had from this file, with their descendants, and then add -doubtful.",
      "If a second mistake has deleted them, `vivarium data history` prints the export of just that deletion. Import that instead.",
    ],
  },
];
