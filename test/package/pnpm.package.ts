/** The manual's steps under pnpm, which links packages from a store and fails at install scripts without a decision. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { JEST_RUN, JEST_SETTINGS, PAGE, printedFile, TYPED_TEST } from "../docs/jest-example.ts";
import { sized } from "../support/size.ts";
import { must, projectWith, ROOT, run } from "./checkout.ts";

const INSTALL = readFileSync(path.join(ROOT, "docs/start/install.md"), "utf8");

test("pnpm installs the tarball as the manual says, and Jest runs the manual's test", { timeout: 600_000 }, () => {
  const tools = projectWith("pnpm@12");
  const place = `${tools}-project`;
  mkdirSync(place);
  onTestFinished(() => [tools, place].forEach((folder) => rmSync(folder, { recursive: true })));
  const variables = [
    `PATH=${tools}/node_modules/.bin:${process.env["PATH"]}`,
    ...["PNPM_HOME", "XDG_CACHE_HOME", "XDG_STATE_HOME"].map((name) => `${name}=${tools}`),
  ];
  const shell = (command: string) => run(place, "env", ...variables, "sh", "-c", command);
  const write = (name: string, text: string) => writeFileSync(path.join(place, name), text);
  const jest = (command: string) => shell(`${command} --cacheDirectory cache --no-watchman`);

  write("package.json", "{}");
  must(run(ROOT, "npm", "pack", "--ignore-scripts", "--pack-destination", place));
  must(shell(/^pnpm add .*/m.exec(INSTALL)![0].replace("/path/to", ".")));
  expect(must(shell("npx --no -- vivarium --version")).stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
  // The runs of Jest take minutes, so only the full size has them.
  if (sized(true, false)) return;

  const packages = [...PAGE.matchAll(/`npm install -D (.+?)`/g)].map(([, names]) => names);
  must(shell(`pnpm add -D --ignore-scripts ${packages.join(" ")}`));
  write("lock.test.js", printedFile("lock.test.js").replace(" && lock.held", ""));
  const [replay] = /VIVARIUM_REPLAY=.*/.exec(jest(JEST_RUN.command).stderr)!;
  expect(jest(replay).stderr).toContain("mutual exclusion is violated");

  rmSync(path.join(place, "lock.test.js"));
  write("lock.test.ts", TYPED_TEST);
  for (const config of [printedFile("jest.config.json"), JSON.stringify({ preset: "ts-jest", ...JEST_SETTINGS })]) {
    write("jest.config.json", config);
    expect(must(jest("npx jest")).stderr).toContain(JEST_RUN.output);
  }
});
