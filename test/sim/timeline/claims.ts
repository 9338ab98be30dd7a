/** Reads what the lines of a timeline claim, and looks for each claim among the events up to the line's end. */
import { formatZxid } from "../../../sim/base/names.ts";
import { Operations } from "../../../sim/timeline/operations.ts";

/** A line without `until` may cover this many microseconds. */
const SPAN = 50_000;
const SERVERS = String.raw`((?:server\d+(?:, | and )?)+)`;
const ZXID = String.raw`[\da-f]+:[\da-f]+`;

const hostsIn = (text) => text.match(/(server|client)\d+/g);
const those = (events, fields) => events.filter((one) => Object.keys(fields).every((key) => one[key] === fields[key]));
const has = (events, fields) => those(events, fields).length > 0;

function parseZxid(text) {
  const [epoch, counter] = text.split(":").map((part) => parseInt(part, 16));
  return epoch * 2 ** 32 + counter;
}

/** Each kind of claim has a pattern, and says whether the events of the line's span bear it out. */
export const CLAIMS = {
  proposes: [`${SERVERS} proposes`, ({ during, zxid }, host) => has(during, { host, step: "proposed", zxid })],
  commits: [`${SERVERS} commits`, ({ during, zxid }, host) => has(during, { host, step: "committed", zxid })],
  "on disk": [
    `${SERVERS} ha(?:s|ve) (?:it|${ZXID} .*) on disk`,
    ({ during, zxid }, hosts) =>
      hostsIn(hosts).every((host) => those(during, { host, step: "durable" }).some((one) => one.zxid >= zxid)),
  ],
  acknowledges: [
    `${SERVERS} acknowledges? `,
    ({ during, zxid }, hosts) => hostsIn(hosts).every((host) => has(during, { host, step: "acknowledged", zxid })),
  ],
  result: [
    String.raw`^(client\d+) .*: (?:OK|[A-Z]{6,})\b.*?(?:, (\d+) times)?$`,
    ({ replies }, client, times = 1) => those(replies, { client }).length >= Number(times),
  ],
  reply: [String.raw`(client\d+) receives [A-Z]{2}.* for `, ({ replies }, client) => has(replies, { client })],
  replies: [String.raw`receive (\d+) repl`, ({ replies }, count) => replies.length >= Number(count)],
  expires: [`expires, as (${ZXID})`, ({ expiries }, zxid) => expiries.has(zxid)],
  "folded expiries": [String.raw`^(\d+) sessions expire`, ({ expiries }, count) => expiries.size >= Number(count)],
  "folded connections": [
    String.raw`^(\d+) clients (?:re)?connect$`,
    ({ during }, count) => those(during, { kind: "connected" }).length >= Number(count),
  ],
  leads: [
    String.raw`^${SERVERS} leads epoch (\d+)`,
    ({ during }, host, epoch) => has(during, { kind: "established", host, epoch: Number(epoch) }),
  ],
  follows: [
    String.raw`(?:^|; )${SERVERS} follows?(?: (server\d+))?`,
    ({ during, before }, hosts, leader) =>
      hostsIn(hosts).every((host) =>
        those(during, { kind: "role", role: "following", host }).some(({ epoch }) =>
          has(before, { kind: "established", epoch, ...(leader && { host: leader }) }),
        ),
      ),
  ],
  DIFF: [
    `^${SERVERS} .* a DIFF with (?:${ZXID} to )?(${ZXID})`,
    ({ during }, host, last) => has(during, { host, step: "logged", zxid: parseZxid(last) }),
  ],
};

/** Every claim of the lines, with its kind, its line, and whether it is true. */
export function claimsOf(lines, log) {
  const events = log.events();
  const operations = new Operations(log.history, log.truth.payloads);
  return lines.flatMap((line) => {
    const before = events.filter(({ at }) => at <= (line.until ?? line.at + SPAN));
    const during = before.filter(({ at }) => at >= line.at);
    const commits = those(during, { step: "committed" }).map(({ zxid }) => zxid);
    const facts = {
      before,
      during,
      zxid: parseZxid(new RegExp(` (${ZXID})\\b`).exec(line.text)?.[1] ?? "0:0"),
      replies: those(during, { kind: "answered" }).map(({ call }) => call),
      expiries: new Set(commits.filter((zxid) => operations.ofZxid(zxid)?.ends).map(formatZxid)),
    };
    return Object.entries(CLAIMS).flatMap(([kind, [pattern, holds]]) => {
      const matches = line.text.matchAll(new RegExp(pattern, "g"));
      return Array.from(matches, ([, ...groups]) => ({ kind, line, isTrue: holds(facts, ...groups) }));
    });
  });
}
