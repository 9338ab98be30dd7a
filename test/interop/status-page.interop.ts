/** The status page in Chromium, at the address that `vivarium ensemble` prints. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../net/connect.ts";
import { launchBrowser } from "../support/browser.ts";
import { COMMAND } from "../support/project.ts";
import { Process } from "./support/processes.ts";
import { fullTest } from "../support/size.ts";

const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 30_000 });

/** An ensemble of three, and the page that it suggests. */
async function openStatusPage(...options: string[]) {
  const browser = await launchBrowser();
  const data = mkdtempSync(path.join(tmpdir(), "vivarium-status-"));
  const ensemble = new Process(process.execPath, [
    COMMAND,
    "ensemble",
    "--base-port",
    "0",
    "--data-dir",
    data,
    ...options,
  ]);
  onTestFinished(async () => {
    await Promise.all([ensemble.stop(), browser.close()]);
    rmSync(data, { recursive: true });
  });
  await eventually(() => ensemble.out).toMatch(/Status page: +http/);
  const [, leader, url] = /server (\d) leads.*Status page: +(\S+)/s.exec(ensemble.out)!;
  const servers = Array.from(
    ensemble.out.matchAll(/server (\d) is starting: process (\d+), clients on (\S+)/g),
    ([, id, pid, address]) => ({ id, pid: Number(pid), address }),
  );
  const others = servers.filter(({ id }) => id !== leader);
  const own = servers.find(({ id }) => id === leader)!;

  const page = await browser.newPage();
  const problems: string[] = [];
  page
    .on("console", (message) => problems.push(message.text()))
    .on("pageerror", (error) => problems.push(error.message));
  await page.goto(url!);
  const text = (selector: string) =>
    eventually(async () => (await page.locator(selector).first().innerText()).replace(/\s+/g, " "));
  await text("h1").toBe(`Server ${leader}: leader`);
  return { page, text, problems, url, own, others };
}

test("the status page shows members, lag, sessions and load, reflects failures, and leaks no znode data", async () => {
  const { page, text, problems, url, own, others } = await openStatusPage("--set", "syncLimit=100");
  const [slow, other] = others;
  const zk = await connect(own.address!);
  await text("dl").toContain("Sessions 1 ");
  await text("header.passed").toMatch(/Figures from [01] s ago/);
  await eventually(() => page.title()).toContain(`Server ${own.id}: leader`);
  await text("tbody").toMatch(/ connected 0.* connected 0/);

  process.kill(slow!.pid, "SIGSTOP");
  try {
    await Promise.all(Array.from({ length: 25 }, (_, i) => zk.create(`/secret${i}`, "secret")));
    await text(".u-legend").toMatch(/writes:? ?[1-9]/);
    await text("tbody").toContain(" connected 25");
  } finally {
    process.kill(slow!.pid, "SIGKILL");
  }
  expect(await (await fetch(`${url}commands/status`)).text()).not.toContain("secret");
  await zk.close();
  await text("tbody").toContain("disconnected");
  process.kill(other!.pid, "SIGKILL");
  await text("h1").toContain("not serving");
  expect(problems).toEqual([]);
  process.kill(own.pid, "SIGKILL");
  await text("h1").toBe("The server does not answer");
  await text("header.failed").toMatch(/Last answer [2-9] s ago/);
});

test("the status page of a server that hangs is not green, also while it shows another member", async () => {
  const { page, text, own } = await openStatusPage();
  process.kill(own.pid, "SIGSTOP");
  try {
    await text("header.stale").toMatch(/Figures from [2-9] s ago/);
    await text("[role=note]").toContain("Until it does, this page shows server");
    await text("header.failed").toContain("Figures from");
    await eventually(() => page.title()).toContain(`Server ${own.id}: no answer`);
  } finally {
    process.kill(own.pid, "SIGKILL");
  }
});

fullTest("the status page fits a phone, and after its server is killed shows and links the new leader", async () => {
  const { page, text, own, others } = await openStatusPage();
  await page.setViewportSize({ width: 320, height: 800 });
  const width = () => eventually(() => page.evaluate("document.documentElement.scrollWidth"));
  await width().toBe(320);
  process.kill(own.pid, "SIGKILL");
  await text("h1").toMatch(new RegExp(`^Server [${others.map(({ id }) => id).join("")}]: leader$`));
  await text("[role=note]").toContain(`Server ${own.id}, at this address, does not answer.`);
  await text("tbody").toContain("disconnected");
  await width().toBe(320);
  await page.getByRole("note").getByRole("link").first().click();
  await text("h1").toContain(`Server ${others[0]!.id}: `);
  expect(await page.getByRole("note").count()).toBe(0);
});
