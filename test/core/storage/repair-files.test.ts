import { expect, test } from "vitest";
import { REWRITE_NOTE } from "../../../core/storage/files.ts";
import { readRemains } from "../../../core/storage/remains.ts";
import { noteRepair, REPAIR_RECEIVING, setHistoryAside } from "../../../core/storage/repair-files.ts";
import { ascii } from "../../support/bytes.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith } from "../../support/storage-history.ts";

const pathOf = (name: string): string => `${name.startsWith("log") ? "log" : "data"}/version-2/${name}`;
const filesOf = (names: string[]) => names.map((name) => [pathOf(name), ascii("x")] as const);
const keptIn = (disk: SimStorage): string[] =>
  [...disk.files().keys()].flatMap((name) => /damaged-\d+-(.*)/.exec(name)?.[1] ?? []).toSorted();

test("repair: files that appear after an empty member has noted its loss are kept", () => {
  const empty = new SimStorage(new Map(filesOf(["snapshot.0"])));
  runJob(empty, (io) => noteRepair(io, true));
  const names = ["log.6", "snapshot.5"];
  const disk = new SimStorage(new Map([...empty.files(), ...filesOf(names)]));
  runJob(disk, setHistoryAside);
  expect(keptIn(disk)).toEqual(names);
});

test.each([
  [["snapshot.5"], true],
  [["log.6", "snapshot.5"], true],
  [["log.1", "log.6", "snapshot.5"], false],
  [["log.6"], false],
  [["log.1", "snapshot.0"], false],
])("repair: a second attempt deletes %j only if a leader can have sent them (%s)", (names, isReceived) => {
  const disk = new SimStorage(new Map(filesOf(names)).set(REWRITE_NOTE, ascii(REPAIR_RECEIVING)));
  expect(runJob(disk, (io) => readRemains(io, configWith(), undefined, true))).toMatchObject({ isReceived });
  runJob(disk, setHistoryAside);
  expect(keptIn(disk)).toEqual(isReceived ? [] : names);
});
