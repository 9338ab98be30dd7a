import { expect, test } from "vitest";
import { REWRITE_NOTE } from "../../../core/storage/files.ts";
import { finishRewrite } from "../../../core/storage/history-rewrite.ts";
import { noteRepair, setHistoryAside, UnfinishedRepair } from "../../../core/storage/repair-files.ts";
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

test.each(["repair requested", "repair receiving"])("repair: a second attempt after %j deletes no file", (note) => {
  const names = ["log.6", "snapshot.5"];
  const disk = new SimStorage(new Map(filesOf(names)).set(REWRITE_NOTE, ascii(note)));
  expect(runJob(disk, (io) => finishRewrite(io, configWith()))).toBeInstanceOf(UnfinishedRepair);
  runJob(disk, setHistoryAside);
  expect(keptIn(disk)).toEqual(names);
});
