/** Run pages in Chromium, written by the built command. Every test also fails on a console error or a network request. */
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { scenarioOf } from "../../sim/explore/explore-seed.ts";
import { runScenario } from "../../sim/index.ts";
import { renderPage } from "../../viewer/html.ts";
import { ITEMS_MAX } from "../../viewer/recording.ts";
import { runNode } from "../support/launch.ts";
import { ROOT } from "../support/project.ts";
import { fullTest, sized } from "../support/size.ts";
import {
  address,
  cwd,
  enter,
  eventually,
  open,
  page,
  picture,
  problems,
  tab,
  text,
  useBrowser,
  vivarium,
  write,
} from "./support/run-page.ts";

useBrowser();
vivarium("replay power-loss-at-current-epoch-write --mutant epoch-before-log --html 4643.html");

test("the HTML page of a ZOOKEEPER-4643 run opens at the violation, with causes and server differences", async () => {
  await open("4643.html");
  await text("h1").toMatch(/D2 .*server1 writes currentEpoch 2 .*1:5, not all durable/);
  await text("footer li").toMatch(/killed.*OK \(1:5\).*DIFF.*1:5: not durable.*writes currentEpoch 2/);
  await text(".differs").toContain("as-well not durable durable durable");
  expect(await page.getByLabel("Heartbeats").isChecked()).toBe(false);
  await tab("timeline");
  await page.getByText("server1 restarts with last zxid").click();
  await tab("tree");
  await text(".differs").toContain("/kept – v0 at 1:3 –");
  await page.getByPlaceholder("Filter rows").fill("too");
  await text("tbody th").toBe("/kept/too");
  await page.getByPlaceholder("Filter rows").clear();
  await tab("sessions");
  await text("tbody").toContain("client1's session");
});

fullTest("run viewer: each control redraws the diagram, and a reload restores the view", async () => {
  await open("4643.html");
  const { mouse, keyboard } = page;
  await mouse.move(400, 200);
  await text("[role=tooltip]").toContain("server1 is killed");
  const actions = [
    () => mouse.click(400, 200),
    () => mouse.wheel(0, -200),
    () =>
      mouse
        .down()
        .then(() => mouse.move(300, 200))
        .then(() => mouse.up()),
    ...["+", "-", "ArrowRight", "ArrowLeft", "j", "k", "f", "h", "v", "t"].map((key) => () => keyboard.press(key)),
    ...["Messages", "Operations", "Log writes", "Compress time"].map((name) => () => page.getByLabel(name).click()),
    () =>
      page
        .getByText("Lanes", { exact: true })
        .click()
        .then(() => page.getByLabel("server3").click()),
  ];
  for (const action of actions) {
    const before = await picture();
    await action();
    await eventually(async () => (await picture()) === before).toBe(false);
  }
  await keyboard.press("?");
  await eventually(() => address("tab")).toBe("help");
  const state = await page.locator("body").ariaSnapshot();
  await page.reload();
  await page.getByText("Lanes", { exact: true }).click();
  expect(await page.locator("body").ariaSnapshot()).toBe(state);
  expect(await page.locator("html").getAttribute("class")).toBe("dark");
});

test("run viewer: search lists its matches, and Enter moves the cursor to one", async () => {
  await open("4643.html");
  await page.keyboard.type("/newleader epoch 2\n");
  await text("footer li").toMatch(/^\S+ s server2 → server1: NEWLEADER epoch 2$/);
  await text("thead").toContain(await page.locator("li time").innerText());
});

fullTest(
  "run viewer: planted bugs and faults can be edited, are kept in the URL, and download for replay",
  async () => {
    await open("4643.html", { tab: "what if" });
    await page.getByLabel("Planted bug").selectOption("");
    await text("h1").toContain("All invariants held");
    await page.getByLabel("Catalogue").selectOption("uncommitted-write-truncated (ZOOKEEPER-1154)");
    await text("h1").toContain("I6");
    const first = page.getByRole("group", { name: "Fault 1" });
    await enter("at", "2900", first);
    await text("h1").toContain("All invariants held");
    await enter("at", "390", first);
    await text("h1").toContain("I6");
    await page.getByLabel("Add a fault").selectOption("stepWall");
    await text("header").toContain("2 faults");
    await eventually(() => address("scenario")).toContain("stepWall");
    await page.reload();
    await text("header").toMatch(/uncommitted-write-truncated.*2 faults/);
    const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("Download").click()]);
    expect(vivarium(`replay ${await download.path()}`).stdout).toMatch(
      /failure reproduced: I6.*\nThe run is identical/,
    );
    await enter("lasts", "soon", first);
    await text("[role=alert]").toContain("faults.0.fault.lasts");
    await first.getByLabel("Remove").click();
    await text("header").toMatch(/1 fault.*All invariants held/);
    await page.getByText("Edit as JSON").click();
    await enter("Scenario JSON", '{\n"voters" 5 }');
    await text("[role=alert]").toContain("line 2, column 10");
    await page.getByText("Reset").click();
    await text("h1").toContain("D2");
    // A bug that shows under some latencies only.
    await page.getByLabel("Catalogue").selectOption("write-in-flight-at-session-expiry (ZOOKEEPER-1208)");
    await enter("seed", "4", page.locator(".what-if > div").nth(1));
    await text("h1").toContain("All invariants held");
    await page.getByText("Try other latencies").click();
    await text("h1").toContain("E1");
  },
);

test("a simulation gives the same trace hash in the browser as in Node", async () => {
  await open("4643.html", { tab: "what if", scenario: "{}" });
  await text("header").toContain("unnamed");
  for (let seed = 1; seed <= sized(3, 15); seed++) {
    await enter("Generate from seed", String(seed));
    await text("header [role=status]").toBe(`trace hash ${runScenario(scenarioOf(seed, {})).hash.toString(16)}`);
  }
});

test("run viewer: shows why a lock was held twice, from the recording of a user's test", async () => {
  runNode([path.join(ROOT, "test/compat/fixtures/0.1.0/lock.mjs")], { cwd });
  const [file] = readdirSync(path.join(cwd, ".vivarium")).filter((name) => /^my-lock.*html$/.test(name));
  await open(`.vivarium/${file}`);
  await text("footer li").toMatch(
    /(ann|bob) holds the lock.*\1's session \S+ expires, deleting \/lock.*(?!\1)(ann|bob) holds the lock/,
  );
  await text("[role=tab]").not.toMatch(/what if/i);
});

fullTest("run viewer: the page of a torture failure shows the change that a one-shot watch missed", async () => {
  await open(/Run page: (.*)/.exec(vivarium("torture --only 10 --seeds 1 --story").stdout)![1]!);
  await text("footer li").toMatch(/never saw NodeDataChanged .*one-shot/);
});

fullTest("run viewer: draws a scenario that was replayed with real processes", async () => {
  vivarium("replay uncommitted-write-truncated --real --html real.html");
  await open("real.html", { tab: "events" });
  await text("footer li").toMatch(/leader, epoch \d.*partition/);
});

test("check --html draws the operation that cannot be linearized", async () => {
  const operations = [
    { process: "a", called: 0, returned: 4, input: { f: "write", value: 1 } },
    { process: "b", called: 1, returned: 2, input: { f: "read" }, output: 1 },
    { process: "c", called: 3, returned: 5, input: { f: "read" }, output: null },
  ];
  write("history.json", JSON.stringify(operations));
  expect(vivarium("check history.json --html history.html").status).toBe(1);
  await open("history.html");
  await text("footer li").toMatch(/write 1 \(#1.*read → 1 \(#2.*process c read → null \(fits no order/);
});

fullTest("--open opens the run's HTML page in the user's browser", async () => {
  write("browser", `#!/bin/sh\necho "$1" > "${cwd}/opened"\n`);
  vivarium("replay 1 --html opened.html --open", {
    BROWSER: path.join(cwd, "browser"),
    DISPLAY: "",
    WAYLAND_DISPLAY: "",
    XDG_CURRENT_DESKTOP: "X-Generic",
  });
  await eventually(() => readFileSync(path.join(cwd, "opened"), "utf8")).toContain("opened.html");
});

fullTest("the page of a run beyond the size limit says which part it shows", async () => {
  const items = Array.from(
    { length: ITEMS_MAX + 50_000 },
    (_, at) => ({ kind: "event", lane: "a", at, label: "" }) as const,
  );
  write(
    "large.html",
    renderPage({ recording: { title: "", lanes: ["a"], items, violation: { at: 190_000, title: "", what: "" } } }),
  );
  await open("large.html");
  await text("[role=note]").toMatch(/250000 events.*0\.010 s to 0\.210 s, around the violation/);
});

test("run viewer: HTML in names, data, logs and the URL is shown as text, not interpreted", async () => {
  const markup = `</script><!--<script>console.log(1)</script><img src=x onerror="console.log(2)">$&`;
  const steps = [{ at: 100, op: "create", path: "/<img src=x onerror=console.log(3)>", data: "<img src=x>" }];
  const scenario = JSON.stringify({ name: markup, about: markup, clients: [{ steps }] });
  write("markup.json", scenario);
  vivarium("replay markup.json --html markup.html");
  write(
    "log.html",
    renderPage({
      recording: { title: "", lanes: [markup], items: [{ kind: "event", lane: markup, at: 1, label: markup }] },
    }),
  );
  const junk = Object.fromEntries("at view hide axis search theme tab bugs".split(" ").map((key) => [key, markup]));
  for (const [file, state, selector, shown] of [
    ["markup.html", {}, "tbody", `${steps[0]!.path} v0 at 1:2, "<img src=x>"`],
    ["log.html", {}, "li", markup],
    ["4643.html", { scenario }, "header", markup],
    ["4643.html", { scenario, ...junk }, "[role=alert]", markup],
  ] as const) {
    await open(file, state);
    await text(selector).toContain(shown);
    expect(await page.locator("img, #app script").count()).toBe(0);
  }
  // The policy is in force: a script without the page's hash does not run.
  await page.evaluate(
    `document.body.append(Object.assign(document.createElement("script"), { text: "window.ran = 1" }))`,
  );
  expect(await page.evaluate("window.ran")).toBeUndefined();
  expect(problems.splice(0)).toEqual([expect.stringContaining("Content Security Policy")]);
});

/** The texts of the diagram's last frame, with their positions. */
async function paintedTexts(
  file: string,
  width: number,
  height = 820,
): Promise<{ text: string; x: number; y: number; w: number }[]> {
  await page.setViewportSize({ width, height });
  await page.addInitScript(`
    const { fillText, fillRect } = CanvasRenderingContext2D.prototype;
    CanvasRenderingContext2D.prototype.fillRect = function (x, y, w, h) {
      if (x === 0 && y === 0 && w > 200 && h > 100) window.texts = [];
      fillRect.call(this, x, y, w, h);
    };
    CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
      window.texts?.push({ text, x, y, w: this.measureText(text).width });
      fillText.call(this, text, x, y);
    };`);
  await open(file);
  await eventually(() => page.evaluate("window.texts?.length")).toBeGreaterThan(0);
  return page.evaluate("window.texts");
}

test("run page: on a phone, the numbered causes fit the width and do not cover each other", async () => {
  const texts = await paintedTexts("4643.html", 390);
  const boxes = texts.flatMap(({ text, x, y }, i) =>
    /^\d$/.test(text) ? [{ left: x, right: texts[i + 1]!.x + texts[i + 1]!.w, y }] : [],
  );
  expect(boxes.length).toBeGreaterThan(2);
  for (const one of boxes) {
    expect(one.right).toBeLessThanOrEqual(390);
    const covering = boxes.filter(
      ({ left, right, y }) => Math.abs(y - one.y) < 20 && left < one.right && one.left < right,
    );
    expect(covering).toEqual([one]);
  }
});

test("run page: on a phone, no tab or menu widens the page, and the heading is shown whole", async () => {
  await page.setViewportSize({ width: 390, height: 844 });
  await open("4643.html");
  await text("h1").toContain("D2");
  expect(
    await page.evaluate(
      `(({ scrollHeight, clientHeight }) => scrollHeight - clientHeight)(document.querySelector("h1"))`,
    ),
  ).toBe(0);
  for (const control of [...(await page.getByRole("tab").all()), page.getByText("Lanes", { exact: true })]) {
    await control.click();
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(390);
  }
});

test("run page: the labels of the time axis differ from each other", async () => {
  const labels = (await paintedTexts("4643.html", 1360))
    .map(({ text }) => text)
    .filter((text) => /^[\d.]+ s$/.test(text));
  expect(labels.length).toBeGreaterThan(4);
  expect(new Set(labels).size).toBe(labels.length);
});

test("run page: at 1366×768, all causes of a small failure are in view below the strip", async () => {
  const texts = await paintedTexts("4643.html", 1366, 768);
  const { height } = await page.locator(".diagram").boundingBox();
  const stripEnd = texts.find(({ text }) => text.startsWith("wait ≤")).y;
  const inView = texts.filter(({ text, y }) => /^\d$/.test(text) && y > stripEnd + 10 && y < height);
  expect(inView).toHaveLength(await page.locator("li b").count());
  const last = await page.locator("li b").last().boundingBox();
  expect(last.y + last.height).toBeLessThanOrEqual(768);
});

fullTest("run page: an incident opens with its impact and round ticks, before the closing checks", async () => {
  vivarium("replay data-center-outage --html incident.html");
  const labels = (await paintedTexts("incident.html", 1366)).map(({ text }) => text);
  expect(labels.filter((label) => /^\d+ s$/.test(label)).length).toBeGreaterThan(4);
  await text("header").toMatch(/No write could commit for 2 min.*20 sessions/);
  await text("tbody").not.toMatch(/not durable|calm/);
  expect(labels).toEqual(expect.arrayContaining(["116 answered", "34 failed", "20 expired", "20.000 s"]));
  await text("thead").toContain("State at 20.000 s");
  await text("[aria-current=true]").toContain("20.000 s");
});
