import { expect, test } from "vitest";
import { harmlessMount } from "../../../core/storage/lost-files/late-mount.ts";
import { filesOf } from "./disks.ts";

const pathsOf = (names: string) => [
  ...filesOf(Object.fromEntries(names.split(" ").flatMap((name) => (name === "" ? [] : [[name, ""]])))).keys(),
];

/** `own` are the member's files. The disks of `mounted` hide them, and bring the files `appeared`. */
function decide({ mounted, own, appeared = "", removed = "", lost = "", superseded = "", isEmpty = false }) {
  const isHidden = (file) => mounted.includes(file.split("/")[0]);
  const files = [
    ...pathsOf(own).map((file) => ({ file, state: isHidden(file) ? "removed" : "intact" })),
    ...pathsOf(removed).map((file) => ({ file, state: "removed" })),
    ...pathsOf(appeared).map((file) => ({ file, state: "unknown" })),
  ];
  const directories = mounted.map((volume) => ({ directory: `${volume}/version-2`, state: "remounted" }));
  return harmlessMount({ files, directories }, { isEmpty, superseded: pathsOf(superseded) }, new Set(pathsOf(lost)));
}

const EMPTY = { own: "snapshot.0 acceptedEpoch currentEpoch rewriting", isEmpty: true };
const NO_LOGS = { own: "snapshot.5 currentEpoch newestLog.6" };
const WHOLE = { own: "snapshot.5 currentEpoch log.6" };

test.each([
  ["logs", "an empty member gets both disks", { ...EMPTY, mounted: ["data", "log"], appeared: "snapshot.5 log.6" }],
  ["other", "an empty member gets its dataDir", { ...EMPTY, mounted: ["data"], appeared: "snapshot.5" }],
  ["other", "a member with only logs gets its dataDir", { own: "log.6", isEmpty: true, mounted: ["data"] }],
  ["logs", "a member without logs gets them", { ...NO_LOGS, mounted: ["log"], appeared: "log.6" }],
  ["other", "a member without logs gets an empty disk", { ...NO_LOGS, mounted: ["log"] }],
  [
    "logs",
    "the mount hides only logs that the snapshot has superseded",
    { own: "snapshot.5 log.1", superseded: "log.1", mounted: ["log"], appeared: "log.6" },
  ],
  [undefined, "no disk has appeared", { ...EMPTY, mounted: [], appeared: "log.6" }],
  [undefined, "the mount hides a log", { ...WHOLE, mounted: ["log"], appeared: "log.7" }],
  [undefined, "the mount hides an epoch", { own: "snapshot.0 currentEpoch", mounted: ["data"] }],
  [undefined, "the mount hides a snapshot that is damaged", { own: "snapshot.5", isEmpty: true, mounted: ["data"] }],
  [undefined, "a member without logs also gets another dataDir", { ...NO_LOGS, mounted: ["data", "log"] }],
  [undefined, "a log is only in memory", { ...NO_LOGS, lost: "log.6", mounted: ["log"] }],
  [undefined, "the snapshot is only in memory", { own: "currentEpoch", removed: "snapshot.5", mounted: ["log"] }],
  [undefined, "an epoch is only in memory", { own: "snapshot.5", lost: "currentEpoch", mounted: ["log"] }],
])("a late mount is harmless (%s) if %s", (expected, _, situation) => {
  expect(decide(situation)).toBe(expected);
});
