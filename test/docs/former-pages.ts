/** The pages that the alerts and the servers of releases up to 0.7.0 name. Each is now a list of links. */
import { linkTo, type Topic } from "../../core/base/manual.ts";
import { sectionOf, withLinksFrom } from "./pages.ts";

/** By heading, beginning with the title. */
export const FORMER_PAGES: Record<string, Record<string, Topic>> = {
  "docs/procedures.md": {
    Procedures: "runbooks",
    "Empty a member": "emptyMember",
    "Seed an ensemble, or put a backup in place": "offlineRestore",
    "Recover from a lost quorum": "lostQuorum",
    "Choose between two ensembles": "twoEnsembles",
    "Serve data that was set aside": "keptFiles",
    Waits: "notServing",
  },
  "docs/repair.md": {
    "Damaged data and repair": "damagedData",
    "Repair from the leader": "repairFromLeader",
    "Repair an epoch file": "repairEpochFile",
    "Files that change under a running server": "removedFiles",
    "A restore under a running server": "restoreWhileRunning",
    "A full disk": "fullDisk",
    "A digest mismatch": "digestMismatch",
    "Kept files": "kindsOfKeptFiles",
  },
  "docs/monitoring.md": {
    Monitoring: "monitoring",
    "Finding what is slow": "slowRequests",
    Memory: "memory",
    "File descriptors": "fileDescriptors",
    Epochs: "epochs",
    "Sequence counters": "sequenceCounters",
  },
  "docs/security.md": {
    Security: "security",
    "ACLs and the super user": "superUser",
    "Certificates that expire": "expiringCertificates",
  },
  "docs/server.md": {
    "Running a server": "firstEnsemble",
    "Logs, signals and exit codes": "exitCodes",
  },
};

export function formerPage(file: string): string {
  const sections = Object.entries(FORMER_PAGES[file]).map(
    ([heading, topic], i) =>
      `${i === 0 ? "#" : "##"} ${heading}\n\nSee [${sectionOf(topic).title}](${linkTo(topic)}).\n\n`,
  );
  return `${withLinksFrom(file, sections.join(""))}<!-- npm run docs prints this page from test/docs/former-pages.ts -->\n`;
}
