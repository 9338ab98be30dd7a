/** A temporary project in which the built package and this checkout's dependencies are installed. */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { runNode } from "./launch.ts";
import { ROOT } from "./project.ts";

interface UserProject {
  readonly project: string;
  readonly write: (name: string, text: string) => void;
  /** Runs Node, expects the exit code, and returns the output. */
  readonly node: (words: string, code?: number) => string;
}

/** The project exists while the tests of the calling file run. The name of its folder begins with `folder`. */
export function userProject(folder: string = "vivarium-project-"): UserProject {
  const project = mkdtempSync(path.join(tmpdir(), folder));
  const write = (name: string, text: string): void => writeFileSync(path.join(project, name), text);
  beforeAll(() => {
    const modules = path.join(project, "node_modules");
    mkdirSync(modules);
    for (const name of readdirSync(path.join(ROOT, "node_modules")))
      symlinkSync(path.join(ROOT, "node_modules", name), path.join(modules, name));
    const { packages } = JSON.parse(readFileSync(path.join(ROOT, "package-lock.json"), "utf8"));
    const bundled = Object.keys(packages).filter((name) => packages[name].inBundle);
    // In the checkout of .ci/versions, each installed package is a link.
    for (const name of ["package.json", "dist", "examples", ...bundled])
      cpSync(realpathSync(path.join(ROOT, name)), path.join(modules, "vivarium", name), { recursive: true });
    write("package.json", "{}");
  });
  afterAll(() => rmSync(project, { recursive: true }));
  const node = (words: string, code: number = 0): string => {
    const { status, stdout, stderr } = runNode(words.split(" "), { cwd: project, timeout: 110_000 });
    expect(status, stdout + stderr).toBe(code);
    return stdout + stderr;
  };
  return { project, write, node };
}
