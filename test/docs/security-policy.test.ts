/** Each access check and advisory in SECURITY.md has its tests, and those tests exist. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../support/project.ts";

/** By the first cell of a row: the files of its tests, each with their titles or a part of them. */
const TESTS: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  "`exists`, `getData`, `getChildren`, `getChildren2`, `getAllChildrenNumber`, `getACL`": {
    "test/core/server/read-access.test.ts": ["a read without permission gets NOAUTH, no body and no watch"],
  },
  "password hashes in `getACL`": {
    "test/core/server/error-order.test.ts": ["getACL shows a password's hash only with the ADMIN permission"],
  },
  "`multiRead`": { "test/core/server/read-access.test.ts": ["multiRead checks the ACL of each node"] },
  "`check` in a `multi`": {
    "test/core/server/read-access.test.ts": ["a check in a multi does not reveal a version without READ"],
  },
  "the stat or name in the reply to a write": {
    "test/core/server/read-access.test.ts": ["a write without permission returns neither a stat nor a name"],
  },
  "the configuration in the reply to `reconfig`": {
    "test/core/pipeline/prepare.test.ts": [
      "reconfig checks reconfigEnabled, then the session, then the new configuration, then the ACL",
    ],
  },
  "`getEphemerals`": { "test/core/server/read-access.test.ts": ["getEphemerals lists only the session's own nodes"] },
  "`whoAmI`": {
    "test/core/auth/providers.test.ts": ["whoAmI lists user names, without password hashes or the super id"],
  },
  "the event of a one-shot watch": {
    "test/core/server/read-access.test.ts": ["a one-shot watch sends no event of any type without READ"],
  },
  "the event of a persistent or recursive watch": {
    "test/core/server/read-access.test.ts": ["a persistent or recursive watch sends no event without READ"],
  },
  "the events at the end of a session": {
    "test/core/server/read-access.test.ts": [
      "the end of a session sends no event for its ephemeral nodes without READ",
    ],
  },
  "a missed event after a reconnect": {
    "test/core/server/read-access.test.ts": ["a restored watch reports a missed change only with READ"],
  },
  "a missed `NodeDeleted`": {
    "test/core/server/read-access.test.ts": ["a restored watch on a missing node reports NodeDeleted to any client"],
  },
  "another client's session": {
    "test/core/server/sessions.test.ts": ["a wrong password is answered like an unknown session"],
    "test/core/server/passwords.test.ts": ["begins with secret passwords in its first epoch"],
  },
  "the AdminServer's `snapshot`": {
    "test/net/http/admin-access.slow.test.ts": ["snapshot and restore obey the ACL of every node"],
  },
  "the AdminServer's `restore`": {
    "test/net/http/admin-access.slow.test.ts": ["can neither save nor replace another user's node"],
  },
  "paths in four-letter words": {
    "test/core/server/words.test.ts": ["only srvr is answered, unless the whitelist names the word"],
  },
  "paths in the AdminServer's monitoring commands": {
    "test/net/http/top.test.ts": ["top: lists the largest subtrees and the busiest sessions, and no data"],
    "test/net/http/paths.slow.test.ts": [
      "sees paths only with an allowed Host and without a proxy's header",
      "sees paths only as the super user",
    ],
  },
  "CVE-2026-115448": {
    "test/core/server/advisories.test.ts": ["a deep chain of nodes is written to a snapshot and read back"],
  },
  "CVE-2026-100302": {
    "test/core/server/limits.slow.test.ts": ["a multiRead of 10,000 one-megabyte reads is refused"],
  },
  "CVE-2026-100300": {
    "test/core/server/advisories.test.ts": ["no data or path below /zookeeper/quota stops the server or its restart"],
  },
  "CVE-2026-100252": {
    "test/net/sasl/parsers.test.ts": [
      "a login that asks for another authorization id gets only its own",
      "Kerberos principals are shortened only in the default realm",
    ],
  },
  "CVE-2026-100235": {
    "test/core/server/advisories.test.ts": ["a write behind an uncommitted setACL is checked against the new ACL"],
  },
  "CVE-2026-84501": {
    "test/core/server/advisories.test.ts": ["the name in a failed ensemble login is not logged"],
    "test/net/logging/logger.test.ts": ["a client's text cannot start a new log line"],
  },
  "CVE-2026-84439": {
    "test/net/http/monitoring.slow.test.ts": ["a user name cannot forge one"],
    "test/core/server/advisories.test.ts": ["an ACL id cannot forge a field of the audit log"],
  },
  "CVE-2026-79993": {
    "test/core/pipeline/prepare.test.ts": ["deleteContainer is accepted only from the server itself"],
  },
  "CVE-2026-59969": {
    "test/net/tls/quorum-tls.test.ts": [
      "a connecting server refuses a certificate that names another host",
      "a caller's certificate must name its address or the host of a member",
    ],
  },
  "CVE-2026-59739": {
    "test/core/server/read-access.test.ts": ["a restored watch reports a missed change only with READ"],
    "test/sim/checkers/restored-watches.test.ts": ["a restored watch that ignores the ACL violates W10"],
  },
  "CVE-2026-24308": { "test/net/advisories.slow.test.ts": ["the client logs none of its passwords"] },
  "CVE-2026-24281": {
    "test/net/tls/quorum-tls.test.ts": ["reverse DNS never verifies a dialled server, nor by default a caller"],
  },
  "CVE-2025-58457": {
    "test/net/http/admin-access.slow.test.ts": ["snapshot and restore need each of the five permissions on /"],
  },
  "CVE-2024-51504": {
    "test/net/http/admin-access.slow.test.ts": ["X-Forwarded-For does not give a caller another address"],
  },
  "CVE-2024-23944": {
    "test/core/server/read-access.test.ts": ["a persistent or recursive watch sends no event without READ"],
  },
  "CVE-2023-44981": { "test/core/server/quorum-sasl.test.ts": ["a principal without a host"] },
  "CVE-2019-0201": {
    "test/core/server/error-order.test.ts": ["getACL shows a password's hash only with the ADMIN permission"],
  },
  "CVE-2018-8012": {
    "test/core/election/admission.test.ts": ["is refused with the id %i of a member that %s"],
    "test/core/server/sasl.slow.test.ts": ["cannot join, and does not disrupt the ensemble"],
  },
  "CVE-2017-5637": { "test/core/server/turns.slow.test.ts": ["is built over several event loop turns"] },
  "CVE-2016-5017": {},
};

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");
/** The first cells of the tables of access checks and advisories. */
const ROWS = read("SECURITY.md")
  .split(/\r?\n\r?\n/)
  .filter((block) => /^\| (Path|Advisory) +\|/.test(block))
  .flatMap((table) => table.trim().split(/\r?\n/).slice(2))
  .map((row) => row.split("|")[1]!.trim());

/** The lines that begin a test, or a case in the table of a `test.each`. */
const titlesIn = (file: string): string[] => read(file).match(/^\s*(test\b|\]\)\(|\[?").*/gm) ?? [];

test("SECURITY.md has its tables, and only the advisory for the C shell has no test", () => {
  expect(ROWS.length).toBeGreaterThan(30);
  expect(Object.keys(TESTS)).toEqual(ROWS);
  expect(ROWS.filter((row) => Object.keys(TESTS[row]).length === 0)).toEqual(["CVE-2016-5017"]);
});

test("every test for a row of SECURITY.md is in its file", () => {
  const missing: string[] = [];
  for (const [subject, files] of Object.entries(TESTS)) {
    for (const [file, titles] of Object.entries(files)) {
      const lines = titlesIn(file);
      if (titles.length === 0 || !titles.every((title) => lines.some((line) => line.includes(title))))
        missing.push(`${subject}: ${file}`);
    }
  }
  expect(missing).toEqual([]);
});
