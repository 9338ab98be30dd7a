/** "What if" on a run page: the fields, the verdict, the address and Download all show one scenario. */
import { readFileSync } from "node:fs";
import path from "node:path";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../support/size.ts";
import {
  address,
  cwd,
  write,
  enter,
  newPage,
  open,
  page,
  selectionOn,
  tab,
  text,
  useBrowser,
  vivarium,
} from "./support/run-page.ts";

useBrowser();
vivarium("replay uncommitted-write-truncated --mutant diff-when-absent --html V.html");

const field = (name: string) => page.getByLabel(name, { exact: true }).first();
const button = (name: string) => page.getByRole("button", { name, exact: true }).first();
const settled = (on = page) => on.locator("header:not(.stale), [role=alert]").first().waitFor();

async function download() {
  const [saved] = await Promise.all([page.waitForEvent("download"), button("Download").click()]);
  return saved.path();
}

/** The verdict, the planted bug and the trace hash. */
function replayed(file: string) {
  const { stdout, status } = vivarium(`replay ${file}`);
  const { hash, violation } = JSON.parse(vivarium(`replay ${file} --json`).stdout).scenarios[0];
  return {
    fails: status === 1,
    invariant: violation?.invariant,
    bug: /planted bug ([\w-]+)\./.exec(stdout)?.[1],
    hash,
  };
}

async function shown() {
  await settled();
  const header = await page.locator("header").innerText();
  return {
    fails: (await page.locator("header").getAttribute("class")) === "failed",
    invariant: /Violated: (\w+)/.exec(header)?.[1],
    bug: /planted bug ([\w-]+)\./.exec(header)?.[1],
    hash: /trace hash (\w+)/.exec(header)?.[1],
  };
}

test("an edit starts from the one before it, although that has not run yet", async () => {
  await open("V.html", { tab: "what if" });
  await field("lasts").fill("100");
  await page.keyboard.press("Tab");
  await field("at").fill("410");
  await page.keyboard.press("Enter");
  expect(await shown()).toMatchObject({ fails: false });
  expect(JSON.parse(address("scenario")).faults).toMatchObject([{ when: { at: 410 }, fault: { lasts: 100 } }]);
  expect(await field("at").evaluate((input) => input === input.ownerDocument.activeElement)).toBe(true);
  await page.goBack();
  await expect.poll(() => field("at").inputValue()).toBe("400");
});

test("Download saves what has just been typed, with the planted bug of a run that passes", async () => {
  await open("V.html", { tab: "what if" });
  await field("lasts").fill("100");
  const file = await download();
  expect(replayed(file)).toEqual({ ...(await shown()), fails: false, bug: "diff-when-absent" });
  expect(vivarium(`replay ${file} --no-mutant`).stdout).not.toContain("planted bug");
  write("longer.json", readFileSync(file, "utf8").replace('"lasts": 100', '"lasts": 1600'));
  expect(vivarium("shrink longer.json --seconds 1").stdout).toContain("I6");
  await field("Generate from seed").fill("7");
  expect(JSON.parse(readFileSync(await download(), "utf8")).name).toBe("seed-7");
});

test("a rejected value keeps its error and an out-of-date verdict, until it is corrected or reset", async () => {
  await open("V.html", { tab: "what if" });
  await enter("lasts", "soon");
  await enter("at", "410");
  await text("[role=alert]").toContain("faults.0.fault.lasts");
  await text("header.stale h1").toMatch(/^Out of date: Violated/);
  expect(await field("lasts").inputValue()).toBe("soon");
  await button("Download").click();
  await text("output").toContain("faults.0.fault.lasts");
  await button("Reset").click();
  await text("header.failed h1").toMatch(/^Violated/);
  expect([await field("lasts").inputValue(), await page.getByRole("alert").count()]).toEqual(["1600", 0]);
});

test("an empty seed runs nothing, and a wrong one is named", async () => {
  await open("V.html", { tab: "what if" });
  const original = await shown();
  await enter("Generate from seed", "1.5");
  await text("[role=alert]").toContain("A seed is a whole number");
  await enter("Generate from seed", "3");
  await text("header").toContain("seed-3");
  await enter("Generate from seed", "");
  await text("header").toContain("uncommitted-write-truncated");
  expect(await shown()).toEqual(original);
  await enter("seed", "");
  await text("[role=alert]").toContain("seed");
});

test("a longer fault postpones the heal, and an earlier heal fails the run as it does in replay", async () => {
  await open("V.html", { tab: "what if" });
  await field("Planted bug").selectOption("");
  await enter("lasts", "10000");
  expect([await field("calmAt").inputValue(), await shown()]).toMatchObject(["10401", { fails: false }]);
  await enter("calmAt", "3000");
  await text("[role=group]").toContain("ends after 2600 ms");
  await text("h1").toMatch(/^Failed: 1 fault did not happen as written/);
  expect(replayed(await download())).toEqual(await shown());
});

test("JSON that is no scenario can be corrected, and a file with comments gets its fields", async () => {
  await open("V.html", { tab: "what if" });
  await page.getByText("Edit as JSON").click();
  for (const json of ["{", "null", '{"faults": 5}', '{"faults": [null]}']) {
    await enter("Scenario JSON", json);
    await text("[role=status]").toBe("Not run");
    expect(await field("Scenario JSON").inputValue()).toBe(json);
  }
  await enter("Scenario JSON", '// mine\n{ "calmAt": 1234 }');
  await expect.poll(() => field("calmAt").inputValue(), { timeout: 20_000 }).toBe("1234");
});

test("a pasted download brings its planted bug, and other latencies agree with the verdict", async () => {
  await open("V.html", { tab: "what if" });
  const file = readFileSync(await download(), "utf8");
  await field("Planted bug").selectOption("");
  await enter("calmAt", "1000");
  await button("Try other latencies").click();
  await text("output").toBe("It already fails with this seed.");
  await page.getByText("Edit as JSON").click();
  await enter("Scenario JSON", `// mine\n${file}`);
  await text("[role=alert]").toContain("The text records diff-when-absent");
  await enter("Scenario JSON", file);
  expect([await field("Planted bug").inputValue(), await shown()]).toMatchObject(["diff-when-absent", { fails: true }]);
});

test("a fault moves to the time on its button, although the press has committed another edit", async () => {
  await open("V.html", { tab: "timeline" });
  await page.getByRole("button", { name: "client2 creates /together" }).click();
  await tab("what if");
  await field("lasts").fill("40000");
  await button("Move to 1500 ms").click({ delay: 1000 });
  expect([await field("at").inputValue(), await field("calmAt").inputValue()]).toEqual(["1500", "41501"]);
  await enter("lasts", "100");
  expect(await field("calmAt").inputValue()).toBe("3000");
});

test("the page of a failure that no longer recurs passes as its command does, and so does its download", async () => {
  vivarium("replay uncommitted-write-truncated --mutant diff-when-absent --save failure.json");
  const failure = JSON.parse(readFileSync(path.join(cwd, "failure.json"), "utf8"));
  write("failure.json", JSON.stringify({ ...failure, calmAt: 1000 }));
  expect(vivarium("replay failure.json --no-mutant --html fixed.html")).toMatchObject({
    status: 0,
    stdout: expect.stringContaining("ended early"),
  });
  await open("fixed.html", { tab: "what if" });
  expect(replayed(await download())).toEqual({ ...(await shown()), fails: false });
});

/** Types without leaving the field. The next action, or `key`, commits it. */
const typing = (name: string, values: string[]) =>
  fc.record({ type: fc.constant(name), value: fc.constantFrom(...values), key: fc.constantFrom("Tab", "Enter", "") });
const ACTION = fc.oneof(
  { weight: 3, arbitrary: typing("lasts", ["100", "900", "1600", "4000", "forever"]) },
  { weight: 2, arbitrary: typing("at", ["0", "390", "410", "2900"]) },
  typing("seed", ["1", "2", "3"]),
  fc.record({ choose: fc.constant("Planted bug"), value: fc.constantFrom("", "diff-when-absent") }),
  fc.record({ choose: fc.constant("Add a fault"), value: fc.constantFrom("crash", "pause") }),
  fc.constant({ click: "Reset" }),
  { weight: 2, arbitrary: fc.constant({ download: true }) },
  { weight: 2, arbitrary: fc.record({ list: fc.constantFrom("timeline", "events"), row: fc.nat(12) }) },
);
const PAUSE = fc.oneof(fc.constant(0), fc.constant(0), fc.integer({ min: 1, max: 150 }), fc.nat(1000));

async function perform({ type, value, key, choose, click, list, row }) {
  if (list !== undefined) return page.locator("ol button").nth(row).click();
  if (choose !== undefined) return field(choose).selectOption(value);
  if (click !== undefined) return button(click).click();
  await field(type).fill(value);
  if (key !== "") await page.keyboard.press(key);
}

test(
  "after any edits, selections and pauses, Download and the address give what the page shows",
  { timeout: 900_000 },
  () =>
    fc.assert(
      fc.asyncProperty(fc.array(fc.tuple(ACTION, PAUSE), { minLength: 3, maxLength: 8 }), async (actions) => {
        await page.goto("about:blank");
        await open("V.html", { tab: "what if" });
        for (const [action, pause] of [...actions, [{ download: true }, 0]]) {
          const needed = action.list ?? "what if";
          if (address("tab") !== needed) await tab(needed);
          if (action.download) {
            const file = await download();
            expect(replayed(file)).toEqual(await shown());
          } else await perform(action);
          await page.waitForTimeout(pause);
        }
        await tab("timeline");
        const other = await newPage();
        try {
          await other.goto(page.url());
          await settled(other);
          expect(await selectionOn(other)).toEqual(await selectionOn());
        } finally {
          await other.close();
        }
      }),
      { seed: Number(process.env["CI_SEED"] ?? 1), numRuns: sized(2, 40), endOnFailure: true },
    ),
);
