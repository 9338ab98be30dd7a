/** Selecting and finding events on a run page, with the mouse and with the keyboard. */
import { expect, test } from "vitest";
import {
  address,
  eventually,
  open,
  page,
  picture,
  selectionOn,
  tab,
  text,
  useBrowser,
  vivarium,
} from "./support/run-page.ts";

useBrowser();
vivarium("replay uncommitted-write-truncated --mutant diff-when-absent --html V.html");
vivarium("replay data-center-outage --html I.html");

const press = async (...keys: string[]) => {
  for (const key of keys) await page.keyboard.press(key);
};
const focused = () => page.locator(":focus");

test("of two causes at one instant, each is selected alone in the lists, the diagram and the inspector", async () => {
  await open("V.html");
  const pictures = new Set();
  for (const [number, label] of [
    [6, "logs 2:1: not durable"],
    [7, "reports"],
  ]) {
    await tab("causes");
    await page
      .locator("ol button")
      .nth(number - 1)
      .click();
    await text("[aria-current=true]").toMatch(new RegExp(`^${number} 2.002 s server3 ${label}`));
    await text(".inspector .selected").toContain(label);
    pictures.add(await picture());
    await tab("events");
    await text("[aria-current=true]").toContain(label);
    const before = await selectionOn();
    await page.reload();
    await eventually(() => selectionOn()).toEqual(before);
  }
  expect(pictures.size).toBe(2);
});

test("a line of the timeline selects its event, and that of the violation shows the state at the violation", async () => {
  await open("V.html");
  await text("h1").toContain("I6");
  const { tables } = await selectionOn();
  await tab("timeline");
  await page.getByRole("button", { name: "partition {" }).click();
  await tab("causes");
  await text("[aria-current=true]").toMatch(/^2 0.400 s partition/);
  await tab("timeline");
  await page.getByRole("button", { name: "violation of I6" }).click();
  await text("[aria-current=true]").toContain("violation of I6");
  expect((await selectionOn()).tables).toBe(tables);
});

test("a chosen event is drawn although a filter hides its kind or its lane", async () => {
  await open("V.html", { hide: "disk\t@server3" });
  const before = await picture();
  await page.locator("ol button").nth(5).click();
  expect(await picture()).not.toBe(before);
  await tab("events");
  await text("[aria-current=true]").toContain("server3 logs 2:1");
});

test("an incident's clients can be listed and searched for, and a link opens on one of them", async () => {
  await open("I.html");
  await page.getByRole("listitem").filter({ hasText: "20 sessions expired" }).getByRole("button").click();
  await eventually(() => page.locator("ol li").count()).toBe(20);
  const names = (await page.locator("ol").innerText()).match(/client\d+/g);
  expect(new Set(names)).toEqual(new Set(Array.from({ length: 20 }, (_, i) => `client${31 + i}`)));
  await page.getByRole("button", { name: "client42" }).click();
  await text(".inspector .selected").toContain("client42");

  await page.getByLabel("Search").fill("expired");
  await eventually(() => page.locator("ol li").count()).toBe(20);
  await page.getByLabel("Search").fill("client42 ");
  await page.locator("ol button").last().click();
  await tab("sessions");
  const before = await selectionOn();
  const scrolled = () => page.locator(".diagram").evaluate(({ scrollTop }) => scrollTop);
  await eventually(scrolled).toBeGreaterThan(2000);
  const top = await scrolled();
  await page.reload();
  await eventually(() => selectionOn()).toEqual(before);
  await eventually(scrolled).toBe(top);
});

test("every row of a long list can be reached", async () => {
  await open("I.html", { tab: "timeline" });
  await eventually(() => page.locator("ol li").count()).toBe(463);
  await tab("events");
  await eventually(() => page.locator("ol li").count()).toBe(500);
  await page.getByRole("button", { name: "later rows" }).click();
  await eventually(() => page.locator("ol li").count()).toBe(1000);
  await page.locator("ol button").first().click();
  await press("End");
  await eventually(() => page.locator(".more").allInnerTexts()).toEqual([expect.stringContaining("earlier")]);
  expect(await focused().getAttribute("aria-current")).toBe("true");
});

test("keyboard: the arrows choose a tab or a row, and do not pan", async () => {
  await open("V.html");
  await tab("causes");
  await press("ArrowRight");
  expect([await focused().innerText(), address("tab"), address("view")]).toEqual(["Timeline", "timeline", null]);
  await press("Home", "Tab", "ArrowUp");
  await text(":focus[aria-current=true]").toMatch(/^6 /);
  await press("Tab", "End");
  await text(".inspector :focus[aria-selected=true]").toMatch(/^Sessions/);
});

test("keyboard: the inspector is the first stop's target, and a list is one stop", async () => {
  await open("I.html", { tab: "timeline" });
  await text("h1").toContain("All invariants held");
  await press("Tab", "Enter");
  await text(".inspector :focus").toBe("Overview");
  await press("Shift+Tab", "Shift+Tab");
  await text(":focus").toBe("Timeline");
  await press("i");
  await text(".inspector :focus").toBe("Overview");
});

test("keyboard: Escape closes the list of lanes, and returns to its button", async () => {
  await open("V.html");
  await page.getByText("Lanes", { exact: true }).click();
  await press("Tab", "Space", "Escape");
  await text(":focus").toBe("Lanes");
  expect([await page.getByLabel("server1").isVisible(), address("hide")]).toEqual([false, "heartbeat\t@server1"]);
});

test.each(["Add a fault", "Catalogue"])("keyboard: the menu %j acts only on a confirmed choice", async (name) => {
  await open("V.html", { tab: "what if" });
  const menu = page.getByLabel(name);
  const isOpen = () => eventually(() => menu.evaluate((select) => select.matches(":open")));
  for (const key of ["ArrowDown", "End", "p"]) {
    await menu.press(key);
    await isOpen().toBe(true);
    await press("ArrowDown", "Escape");
    await isOpen().toBe(false);
    expect(address("scenario")).toBeNull();
  }
  await menu.press("ArrowDown");
  await isOpen().toBe(true);
  await press("ArrowDown", "Enter");
  await eventually(() => address("scenario")).not.toBeNull();
  expect([await focused().getAttribute("aria-label"), await menu.inputValue()]).toEqual([name, ""]);
});
