const FAILING = "--mutant commit-without-quorum";

/** Every flag or argument that writes: a command line, the user's files that are in its way, and what it then prints. */
export const OUTPUTS = [
  ["replay --save", "replay --save mine.json a.json", ["mine.json"], "it exists and is not"],
  ["replay --history", "replay --history mine.json a.json", ["mine.json"], "it exists and is not"],
  ["replay --html", "replay --html mine.json a.json", ["mine.json"], "it exists and is not"],
  ["replay --junit", "replay --junit mine.json a.json", ["mine.json"], "it exists and is not"],
  ["check --html", "check --html mine.json a.json", ["mine.json"], "it exists and is not"],
  [
    "shrink --out",
    `shrink 1 ${FAILING} --seconds 1 --out o`,
    ["o/q1-seed-1.json", "o/q1-seed-1-2.test.ts", "o/q1-seed-1-3.json.tmp"],
    "q1-seed-1-3.test.ts",
  ],
  ["explore --out", "explore --seeds 1 --out o", ["o/report.json"], "is not a report"],
  [
    "explore --out",
    `explore --seeds 1 ${FAILING} --no-shrink --workers 0`,
    ["json", "html"].map((end) => `data/failures/commit-without-quorum-seed-1.${end}`),
    "seed-1-2.html",
  ],
  ["explore merge --out", "explore merge campaign --out campaign", ["campaign/junit.xml"], "it exists and is not"],
  ["chaos --out", "chaos --out o --schedule absent.json true", ["o/report.json", "o/junit.xml"], /no such file|WSL/],
  ["ensemble --data-dir", "ensemble -n 1 -p 0 -d o", ["o/server-1/zoo.cfg"], "it exists and is not"],
  ["ensemble --data-dir", "ensemble -n 1 -p 0 -d o", ["o/server-1/data/myid"], "it exists and is not"],
  ["ensemble --data-dir", "ensemble -n 1 -p 0 -d o --control", ["o/control.json"], /it exists and is not|POSIX/],
  ["backup save file", "backup save SERVER mine.json", ["mine.json"], "replaces no file"],
  ["data export --out", "data export . / --out mine.json", ["mine.json"], "replaces no file"],
];
