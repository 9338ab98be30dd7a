/** How a checker reports a violation: as data about its subjects, from which the text for people is made last. */
import type { InvariantId } from "./invariants.ts";
import { formatSession, formatZxid } from "./names.ts";
import type { Micros } from "./time.ts";

/** What a violation is about. A field is absent if it would be empty. */
export interface Subjects {
  /** The server whose own step or disk is wrong. It is among `hosts` too. */
  readonly server?: string;
  /** Servers and clients. */
  readonly hosts?: readonly string[];
  /** Transactions. */
  readonly zxids?: readonly number[];
  /** Session ids in hexadecimal, with `0x`. */
  readonly sessions?: readonly string[];
  /** The paths of nodes. */
  readonly paths?: readonly string[];
  /** The paths of the watches that it is about. */
  readonly watches?: readonly string[];
  /** Clients' requests. */
  readonly requests?: readonly { readonly client: string; readonly session: string; readonly xid: number }[];
  /** Recovery was tried on a crashed copy of the disk of `server`, which was made after this disk operation. */
  readonly copiedAfter?: string;
  /** A committed txn is durable on too few voters, but no history lacks it yet. These voters have it. */
  readonly holders?: readonly string[];
}

/** What a host did that broke a rule. */
export type HostAction =
  /** `packet`: as the packet log describes it. */
  | { readonly kind: "send"; readonly to: string; readonly packet: string }
  | { readonly kind: "exit"; readonly host: string }
  /** No observer sees it. `clause` follows the host's name. */
  | { readonly kind: "other"; readonly host: string; readonly clause: string };

/** Names subjects inside a {@link finding}. It is printed as `as`, or else as the first of these fields that it has. */
export interface Mention extends Pick<Subjects, "server" | "hosts" | "paths" | "copiedAfter" | "holders"> {
  readonly host?: string;
  readonly zxid?: number;
  readonly session?: bigint;
  readonly path?: string;
  readonly watch?: string;
  readonly request?: { readonly client: string; readonly session: bigint; readonly xid: number } | undefined;
  readonly as?: string;
  /** It is no subject, and is not printed. */
  readonly action?: HostAction;
}

type Part = Finding | Mention | string | number;

/** Reports a violated invariant. Pass `when` if the violation happened before it was detected. */
export type ReportViolation = (invariant: InvariantId, found: Finding, when?: Micros) => void;

/** A tag for templates: finding`${{ server }} lacks ${{ zxid }} after ${count} tries`. Findings can be nested. */
export function finding(words: readonly string[], ...parts: readonly Part[]): Finding {
  return new Finding(words, parts);
}

export class Finding {
  readonly #words: readonly string[];
  readonly #parts: readonly Part[];

  constructor(words: readonly string[], parts: readonly Part[]) {
    this.#words = words;
    this.#parts = parts;
  }

  get text(): string {
    return this.#words.map((words, i) => words + textOf(this.#parts[i] ?? "")).join("");
  }

  get subjects(): Subjects {
    const all = this.#mentions();
    const each = <T>(pick: (one: Mention) => T | readonly T[] | undefined): T[] | undefined => {
      const values = [...new Set(all.flatMap((one) => pick(one) ?? []))];
      return values.length > 0 ? values : undefined;
    };
    const requests = each(({ request }) => request);
    const subjects = {
      server: each(({ server }) => server)?.[0],
      hosts: each((one) => one.server ?? one.host ?? one.hosts ?? one.request?.client),
      // Other numbers name no txn.
      zxids: each(({ zxid = 0 }) => (zxid > 0 ? zxid : undefined)),
      sessions: each(({ session }) => session)?.map(sessionText),
      paths: each((one) => one.path ?? one.paths ?? one.watch),
      watches: each(({ watch }) => watch),
      requests: requests?.map(({ client, session, xid }) => ({ client, session: sessionText(session), xid })),
      copiedAfter: each(({ copiedAfter }) => copiedAfter)?.[0],
      holders: all.find(({ holders }) => holders)?.holders,
    };
    return Object.fromEntries(Object.entries(subjects).filter(([, value]) => value !== undefined));
  }

  get action(): HostAction | undefined {
    return this.#mentions().find(({ action }) => action)?.action;
  }

  #mentions(): Mention[] {
    return this.#parts.flatMap((one) =>
      one instanceof Finding ? one.#mentions() : typeof one === "object" ? one : [],
    );
  }
}

/** A session as {@link Subjects} have it. */
export function sessionText(session: bigint): string {
  return `0x${BigInt.asUintN(64, session).toString(16)}`;
}

function textOf(part: Part): string {
  if (typeof part !== "object") return String(part);
  if (part instanceof Finding) return part.text;
  const { as, server, host, hosts, paths, copiedAfter, zxid, session, path, watch, request } = part;
  const name = as ?? server ?? host ?? (hosts ?? paths)?.join(", ") ?? copiedAfter;
  if (name === undefined && zxid !== undefined) return formatZxid(zxid);
  return name ?? (session === undefined ? (path ?? watch ?? String(request?.xid ?? "")) : formatSession(session));
}
