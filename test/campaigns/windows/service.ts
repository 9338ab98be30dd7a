/** A user's service and its tests, which depend on how the test runners and the kit spell paths and variables. */

const TESTS = `
const spellings = () => [process.env.PATH, process.env.Path];
test("a module is main, and sees what its test sees", () =>
  simulate({ runs: 2, faults: [] }, async (world) => {
    const seen = await world.process("api", "./service.ts").done;
    expect(seen).toEqual({ isMain: true, starts: 1, isKnownError: true, spellings: spellings() });
  }), 60000);
test("it's 100% (of <these> & $those)", () =>
  simulate({ runs: 1, faults: [] }, (world) => world.process("ann", () => Promise.reject(new Error("on purpose")))), 60000);
`;

export const SERVICE: Readonly<Record<string, string>> = {
  "service.ts": `
    import { isZooKeeperError } from "vivarium/connect";
    let starts: number = 0;
    export default async ({ connect }) => ({
      isMain: import.meta.main,
      starts: ++starts,
      isKnownError: await (await connect()).getData("/missing").catch(isZooKeeperError),
      spellings: [process.env.PATH, process.env.Path],
    });`,
  "in-vitest.test.js": `import { expect, test } from "vitest";\nimport { simulate } from "vivarium/testing";${TESTS}`,
  "in-jest.test.js": `import { simulate } from "vivarium/testing";${TESTS}`,
};

export const RUNNERS: readonly string[] = [
  "npx vitest run in-vitest",
  "npx --node-options=--experimental-vm-modules jest in-jest",
];
