/** Every link to the manual leads to a section: from its pages, from messages, and from present and released alerts. */
import { expect, test } from "vitest";
import { parse } from "yaml";
import { anchorOf, linkTo, TOPICS } from "../../core/base/manual.ts";
import { RESOURCES } from "../../core/server/monitoring/resources.ts";
import { projectFiles } from "../support/project.ts";
import { FORMER_PAGES } from "./former-pages.ts";
import { anchorsOf, linksOf, readPage, sectionOf, sectionsOf } from "./pages.ts";

const FILES = projectFiles();
const PAGES = FILES.filter((file) => file.endsWith(".md"));
const CODE = FILES.filter((file) => /\.(tsx?|[cm]?js|ya?ml|sh|py)$/.test(file) && !file.includes("/fixtures/"));
const RUNBOOKS = Object.fromEntries(
  parse(readPage("deploy/alerts.yml")).groups[0].rules.map(({ alert, annotations }) => [alert, annotations.runbook]),
);

/** From deploy/alerts.yml of 0.7.0, which users have copied. Earlier releases have no other links. */
const RELEASED_RUNBOOKS = {
  ZooKeeperQuorumLost: "docs/procedures.md#waits",
  ZooKeeperFollowerMissing: "docs/procedures.md#waits",
  ZooKeeperMemberWaits: "docs/procedures.md#waits",
  ZooKeeperTwoEnsembles: "docs/procedures.md#choose-between-two-ensembles",
  ZooKeeperRepair: "docs/repair.md#repair-from-the-leader",
  ZooKeeperRepairUnfinished: "docs/procedures.md#waits",
  ZooKeeperFilesLost: "docs/repair.md#files-that-change-under-a-running-server",
  ZooKeeperFilesIncomplete: "docs/repair.md#files-that-change-under-a-running-server",
  ZooKeeperHistorySetAside: "docs/procedures.md#serve-data-that-was-set-aside",
  ZooKeeperFilesKept: "docs/repair.md#kept-files",
  ZooKeeperKeptFilesLarge: "docs/repair.md#kept-files",
  ZooKeeperSlowFsync: "docs/monitoring.md#finding-what-is-slow",
  ZooKeeperDigestMismatch: "docs/repair.md#a-digest-mismatch",
  ZooKeeperSequenceCounterHigh: "docs/monitoring.md#sequence-counters",
  ZooKeeperServerDown: "docs/server.md#logs-signals-and-exit-codes",
  ZooKeeperDiskLow: "docs/repair.md#a-full-disk",
  ZooKeeperDiskFull: "docs/repair.md#a-full-disk",
  ZooKeeperMemoryLow: "docs/monitoring.md#memory",
  ZooKeeperHeapLow: "docs/monitoring.md#memory",
  ZooKeeperDescriptorsLow: "docs/monitoring.md#file-descriptors",
  ZooKeeperCertificateExpires: "docs/security.md#certificates-that-expire",
  ZooKeeperEpochHigh: "docs/monitoring.md#epochs",
};

const ANCHORS = new Map(PAGES.map((page) => [page, anchorsOf(page)]));

function resolves(link: string): boolean {
  const [page, anchor] = link.split("#");
  if (!ANCHORS.has(page) || page in FORMER_PAGES) return false;
  return anchor === undefined || ANCHORS.get(page).includes(anchor);
}

const deadLinks = (files: string[], linksIn: (file: string) => string[]): string[] =>
  files.flatMap((file) => linksIn(file).flatMap((link) => (resolves(link) ? [] : [`${file}: ${link}`])));

test("every topic is a section of the manual", () => {
  for (const topic of Object.keys(TOPICS)) expect(() => sectionOf(topic)).not.toThrow();
});

test("every link between pages leads to a heading, and none to a former page", () => {
  expect(deadLinks(PAGES, (page) => linksOf(page).filter((link) => link.includes(".md")))).toEqual([]);
});

test("every page that the code or a page names exists", () => {
  const files = [...CODE, ...PAGES].filter((file) => !/^test\/docs\/(links\.test|former-pages)\.ts$/.test(file));
  expect(deadLinks(files, (file) => readPage(file).match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? [])).toEqual([]);
});

test("messages take the manual's paths from the topics", () => {
  const product = CODE.filter((file) => /^(?!test\/|bench\/).*\.tsx?$/.test(file));
  const naming = product.filter((file) =>
    /^(?! *(\/?\*|\/\/)).*\bdocs\/(?!internals)[\w/-]+\.md/m.test(readPage(file)),
  );
  expect(naming).toEqual(["core/base/manual.ts"]);
});

test("the index links every page of the manual", () => {
  const linked = new Set(["docs/README.md", ...linksOf("docs/README.md"), ...Object.keys(FORMER_PAGES)]);
  expect(PAGES.filter((page) => /^docs\/(?!internals)/.test(page) && !linked.has(page))).toEqual([]);
});

test("each alert links a topic, and for a resource the same one as the log", () => {
  expect(Object.keys(TOPICS).map(linkTo)).toEqual(expect.arrayContaining(Object.values(RUNBOOKS)));
  for (const { alert, remedy } of RESOURCES) expect(RUNBOOKS[alert], alert).toBe(linkTo(remedy));
});

test.each(Object.entries(RELEASED_RUNBOOKS))("the released link of %s leads on to its runbook", (alert, link) => {
  const [page, anchor] = link.split("#");
  const { text } = sectionsOf(readPage(page)).find(({ title }) => anchorOf(title) === anchor);
  expect(linksOf(page, text)).toEqual([RUNBOOKS[alert]]);
});
