/** For each field of each file that a server writes: the rule that derives its value, or why there is none. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runScenario } from "../../../sim/index.ts";
import { WRITES_ALL_FILES } from "../../support/all-files.ts";
import { projectFiles, ROOT } from "../../support/project.ts";
import type { FactListener } from "../../../sim/faults/fact-listener.ts";

type Source = { readonly rule: string; readonly where: string } | { readonly reason: string };

const by = (rule: string, file: string): Source => ({ rule, where: `sim/${file}.ts` });
const CONTENTS = by("F6", "checkers/disk/file-contents");
const ORDER = by("F5", "checkers/disk/write-order");
const KEPT = by("H1", "run/procedures/histories");

/** A field with a capital letter is a member of that interface of core. */
const FILES: Record<string, Record<string, Source>> = {
  "log.N": {
    "name magic version databaseId checksum length end": CONTENTS,
    "TxnHeader.zxid": by("D5", "checkers/disk-truth"),
    // These compare the copies. message-fields.test.ts has the sources of the values.
    "TxnHeader.clientId,cxid,time,type TxnDigest.version,high,low body": by("I4", "checkers/disk-truth"),
    padding: { reason: "The disk writes the zeros, and no reader depends on their number." },
    order: ORDER,
    removal: by("F1", "checkers/files"),
    truncation: by("Install", "spec/synchronization"),
  },
  "snapshot.N": {
    "name magic version databaseId sessions seals digest SnapshotDigest.zxid lastZxid": CONTENTS,
    "Acl.perms Id.scheme,id path data aclId": CONTENTS,
    "StatPersisted.czxid,mzxid,pzxid,ctime,mtime,version,cversion,aversion,ephemeralOwner": CONTENTS,
    fuzzyNodes: by("D6", "checkers/whole-state"),
    configuration: by("LoadConfig", "spec/storage"),
    order: ORDER,
    removal: by("F1", "checkers/files"),
  },
  acceptedEpoch: { format: CONTENTS, epoch: by("WriteAcceptedEpoch", "spec/storage"), order: ORDER },
  currentEpoch: { format: CONTENTS, epoch: by("WriteCurrentEpoch", "spec/storage"), order: ORDER },
  "newestLog.N reached.N": { "name order": ORDER, presence: by("Restart", "spec/storage") },
  lineage: {
    "version crc Span.from,after": CONTENTS,
    "Span.id Identity.id": { reason: "Random. F6 compares the servers' copies." },
    "Identity.beganEmpty,since seeded other shared": {
      reason: "They matter only between two histories, where H1 to H6 check the outcome.",
    },
  },
  lastCommitted: {
    "version crc zxid": CONTENTS,
    spanId: { reason: "It matters only between two histories, where H1 to H6 check the outcome." },
  },
  joinedMembers: { inventedIds: CONTENTS, missingIds: by("R4", "checkers/repairs") },
  ownMembers: { "since lists": { reason: "They choose the configuration at a start, which LoadConfig and H3 check." } },
  rewriting: {
    "kind subject": by("Restart", "spec/storage"),
    repair: by("R2", "checkers/repairs"),
    time: KEPT,
    order: ORDER,
  },
  sessionKey: {
    key: { reason: "Random. A session with another key's password would be refused, which E2 checks." },
    "passwords version obstacles checksum": by("E4", "spec/sessions"),
  },
  secretPasswords: {
    presence: { reason: "It matters only once a key is lost. test/core/server/passwords.test.ts checks that." },
  },
  keyFingerprint: { "fingerprint checksum": by("E2", "spec/sessions"), order: ORDER },
  nextIdentity: { content: { reason: "It matters only between two histories, where H1 to H6 check the outcome." } },
  newestReplaced: { content: by("R2", "checkers/repairs") },
  nextTail: { content: KEPT },
  "zoo.cfg.dynamic.N zoo.cfg.dynamic.next": {
    "version members": CONTENTS,
    presence: by("LoadConfig", "spec/storage"),
    order: ORDER,
  },
  "zoo.cfg": { dynamicConfigFile: by("LoadConfig", "spec/storage"), order: ORDER },
  "zoo.cfg.bak accept-loss.answer": { content: { reason: "Only an operator reads it." } },
  "truncated damaged": { content: KEPT, order: ORDER, removal: by("F1", "checkers/files") },
  txns: { content: { reason: "It is the temporary name of a log that is written again. No start reads it." } },
  probe: { content: { reason: "It only takes up space, and is removed." } },
};

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");
const CORE = projectFiles()
  .filter((file) => /^core\/(?!client\/).*\.ts$/.test(file))
  .map(read)
  .join("\n");
const FIELDS = Object.values(FILES).flatMap((fields) => Object.entries(fields));

test("the audit lists the files that a run or a disk job writes", () => {
  const jobs = read("test/core/storage/directory-syncs.txt");
  const written = [...jobs.match(/(?<= sync |rename \S+ )\S+/g)!, ...CORE.match(/\/[\w-]+\.tmp(?=" as FileName)/g)!];
  const listener: FactListener = {
    fact() {},
    did: (_, { verb, name }) => void (verb === "append" && written.push(name)),
  };
  expect(runScenario(WRITES_ALL_FILES, { listeners: [listener] }).violation).toBeUndefined();
  const kinds = written.map((name) => name.replace(/^.*\/|\.tmp$|-(TIME|\d+)-.*/g, "").replace(/\.[0-9a-f]+$/, ".N"));
  expect(new Set(kinds)).toEqual(new Set(Object.keys(FILES).flatMap((names) => names.split(" "))));
});

test.each(["TxnHeader", "TxnDigest", "SnapshotDigest", "Acl", "Id", "StatPersisted", "Span", "Identity"])(
  "each field of %s has one rule or one reason",
  (record) => {
    const [body] = new RegExp(`^export interface ${record} [^]*?^}`, "m").exec(CORE)!;
    const listed = FIELDS.flatMap(([key]) => new RegExp(`${record}\\.(\\S+)`).exec(key)?.[1].split(",") ?? []);
    expect(listed.toSorted()).toEqual(body.match(/(?<=^ {2}(readonly )?)\w+(?=\??:)/gm)!.toSorted());
  },
);

test("each rule that the audit names exists", () => {
  expect(FIELDS.filter(([, source]) => "rule" in source && !read(source.where).includes(`"${source.rule}"`))).toEqual(
    [],
  );
});
