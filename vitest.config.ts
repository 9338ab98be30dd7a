import { existsSync } from "node:fs";
import { availableParallelism, tmpdir, totalmem } from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { defineConfig, type Plugin } from "vitest/config";
import { LongTests } from "./test/support/long-tests.ts";
import { checkPaths, isolateEnvironment, WORKER_FLAGS, workersFor } from "./test/support/machine.ts";

const ROOT = import.meta.dirname;
const DIST = path.join(ROOT, "dist");
checkPaths(ROOT, tmpdir());

const SCRIPT = process.env["npm_lifecycle_event"] ?? "";
/** .ci/run sets this. Other people's CI sets only `CI`. */
const IS_OUR_CI = Boolean(process.env["CI_STAGE"]);
const ignored = isolateEnvironment(process.env, IS_OUR_CI || /^test\b/.test(SCRIPT));
if (ignored.length > 0)
  console.warn(`The tests run without ${ignored.join(", ")}. To apply such a variable, use "npx vitest run FILE".`);

const WORKERS = workersFor(availableParallelism(), Math.min(totalmem(), process.constrainedMemory() || Infinity));
/** Vite's ids have slashes. A folder above the checkout may be named dist too. */
const below = (folder: string, rest: string): RegExp =>
  new RegExp(`${folder.replaceAll(path.sep, "/").replace(/[^\w/]/g, ".")}/${rest}`, "i");
const PRODUCT = ["check", "cli", "core", "net", "real", "recipes", "scenarios", "sim", "testing", "torture"];

const IS_BUILT = existsSync(DIST);
/** With CI set, and in the npm scripts that build first, the tests get the build. `npx vitest` gets the sources. */
const USES_BUILD = IS_BUILT && (Boolean(process.env["CI"]) || /^test(?!:coverage)\b/.test(SCRIPT));
// Each project loads this file again.
if (!IS_BUILT && !process.env["TESTS_LACK_BUILD"]) {
  process.env["TESTS_LACK_BUILD"] = "1";
  console.warn('This clone is not built. A test of a built file fails until you run "npm run build".');
}

/** It shortens the loading of the product in each worker. */
const OWN_IMPORTS = path.join(ROOT, USES_BUILD ? "dist/cli/own-imports.js" : "cli/own-imports.ts");
export const QUICK_LOADING = `--import=${pathToFileURL(OWN_IMPORTS).href}`;

/**
 * Node loads the product, built or not. Through vitest's module runner the simulator takes half as long again. The
 * runner still loads the sources where it must know them: in watch mode, and for coverage.
 */
export const productModules: Plugin = {
  // Vitest caches resolved imports under the names of the plugins.
  name: USES_BUILD ? "product-build" : "product-sources",
  enforce: "pre",
  config: () => {
    const isPlainRun = process.argv.includes("run") && !process.argv.some((word) => word.startsWith("--coverage"));
    // Beside the build, a source that Node loads would import a second copy of the product.
    const sources = isPlainRun && !USES_BUILD ? [below(ROOT, `(${PRODUCT.join("|")}|viewer)/`)] : [];
    return { test: { server: { deps: { external: [below(DIST, ""), ...sources] } } } };
  },
  resolveId(source, importer) {
    if (!USES_BUILD || importer === undefined || !/^\..*\.ts$/.test(source)) return undefined;
    const file = path.relative(ROOT, path.resolve(path.dirname(importer), source));
    const built = path.join(DIST, file.replace(/ts$/, "js"));
    return !file.startsWith("test/") && existsSync(built) ? built : undefined;
  },
};

/** Needs to be there before the testing kit is, which replaces what it looks at. */
const FIRST = "test/testing/runtime/real-work.test.ts";
/** Tests that simulate many runs, take seconds or start processes: `npm run test:slow`. */
const SLOW = "test/**/*.slow.test.ts";
/** For the projects whose files share a worker. */
const LEFT_RUNNING = "test/support/left-running.ts";
/** Also for those projects, as the manual advises: no file's modules keep a real clock for a later simulation. */
const REGISTER = "test/support/register.ts";
/** `vivarium chaos` needs POSIX signals, and refuses to run on Windows. The container image is for Linux. */
const POSIX_ONLY = process.platform === "win32" ? ["test/real/{chaos,control}/**", "test/net/container/**"] : [];

// What `npm test` runs: needs nothing but Node. The tests with real Java, Python and C peers have a configuration of
// their own (vitest.interop.config.ts), because they install those peers first.
export default defineConfig({
  test: {
    // Only ends a test that hangs. It leaves room for slow cores that other programs use too.
    testTimeout: 120_000,
    // Hooks copy and remove whole directories, while other tests keep the disk busy with syncs.
    hookTimeout: 120_000,
    // Not threads: while one thread starts a process, that process keeps open the ports that another thread has closed.
    pool: "forks",
    // For the processes that tests start: see test/support/project.ts.
    env: { TESTS_USE_SOURCES: USES_BUILD ? "" : "1" },
    execArgv: [...WORKER_FLAGS, QUICK_LOADING],
    reporters: [
      "default",
      ...(process.env["CI_STAGE"] === "test" ? [new LongTests()] : []),
      ...(process.env["GITHUB_ACTIONS"] ? ["github-actions"] : []),
    ],
    // Vitest leaves one to itself, which is half of a machine with two. The projects would inherit this in place of the flag.
    ...(!process.argv.some((word) => /^--max-?workers\b/i.test(word)) && { maxWorkers: WORKERS }),
    coverage: {
      include: [`{${PRODUCT.join()}}/**/*.ts`],
      reporter: ["text"],
    },
    projects: [
      {
        extends: true,
        plugins: [productModules],
        test: {
          name: "test",
          // Those that `vivarium shrink` writes are wherever it was told to.
          include: ["**/*.test.ts"],
          // Not those of what is installed, or of a copy of all this, such as another work tree.
          exclude: ["**/node_modules/**", "dist/**", "*/**/test/**", "examples/**", SLOW, FIRST, ...POSIX_ONLY],
          // Files of one worker share what they have imported, compiled as it is. No module keeps anything that another
          // test could notice.
          isolate: false,
          setupFiles: [REGISTER, LEFT_RUNNING],
        },
      },
      { extends: true, plugins: [productModules], test: { name: "first", include: [FIRST] } },
      {
        extends: true,
        plugins: [productModules],
        test: { name: "slow", include: [SLOW], isolate: false, setupFiles: [REGISTER, LEFT_RUNNING] },
      },
    ],
  },
});
