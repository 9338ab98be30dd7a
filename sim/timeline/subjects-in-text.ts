/**
 * Finds the subjects of a violation that has only text: a property of a user's test, or a failure of a chaos run. They
 * choose what a timeline lists, and which causes a page shows. No verdict depends on them.
 */
import type { Subjects } from "../base/finding.ts";
import { sessionText } from "../base/finding.ts";
import { formatSession } from "../base/names.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Violation } from "../run/report.ts";
import type { ClientEvents } from "./event-log.ts";
import { pathsOf } from "../workload/history.ts";
import { formatAct } from "../workload/steps.ts";

/** A zxid as reports write it. The lookbehind excludes a session with its timeout. */
const ZXID = /(?<![.\w])([0-9a-f]+):([0-9a-f]+)\b/g;
const SESSION = /\b\d+\.\d+\b/g;
const XID = /\bxid (-?\d+)/g;
const PATH = /(?<![\w/])\/[^\s,;:()"]*/g;

/** Those of `hosts` whose names occur in a text as whole words. */
export function hostsIn(text: string, hosts: readonly string[]): string[] {
  return hosts.filter((host) => new RegExp(`(?<!\\w)${RegExp.escape(host)}(?!\\w)`).test(text));
}

export function withSubjects(violation: Violation, names: readonly string[], history: ClientEvents): Violation {
  const { what, at } = violation;
  const hosts = hostsIn(what, names);
  const named = new Set(what.match(SESSION));
  const owners = history.connections.filter(({ session }) => named.has(formatSession(session)));
  const paths = [...new Set(what.match(PATH))];
  const sent = history.calls.filter(({ asked }) => asked < (at + 1) * MICROS_PER_MILLI);
  const clients = new Set(sent.map(({ client }) => client).filter((client) => hosts.includes(client)));
  for (const { client } of owners) clients.add(client);
  // Of several requests that fit one mention, the last counts. Any client fits if the text names none.
  const requests = (clients.size > 0 ? [...clients] : [undefined]).flatMap((client) => {
    const own = sent.filter((call) => call.client === (client ?? call.client));
    return [
      ...Array.from(what.matchAll(XID), ([, xid]) => own.findLast((call) => call.xid === Number(xid))),
      client === undefined ? undefined : own.findLast((call) => what.includes(formatAct(call.request))),
      ...paths.map((path) =>
        own.findLast((call) => pathsOf(call).includes(path) && what.includes(`${call.request.op} ${path}`)),
      ),
    ];
  });
  const subjects: Subjects = {
    hosts,
    zxids: [
      ...new Set(Array.from(what.matchAll(ZXID), ([, epoch, n]) => Number(`0x${epoch}`) * 2 ** 32 + Number(`0x${n}`))),
    ],
    sessions: owners.map(({ session }) => sessionText(session)),
    paths,
    watches: /\bwatch/.test(what) ? paths : [],
    requests: requests.flatMap((call) =>
      call ? { client: call.client, session: sessionText(call.session), xid: call.xid } : [],
    ),
  };
  return { ...violation, subjects };
}
