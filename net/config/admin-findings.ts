/** Warns about `admin.*` settings that are misspelled, or that have no effect because of other settings. */
import type { Findings } from "./findings.ts";
import { isMisspelling } from "./idle-keys.ts";
import { MONITORING } from "./monitoring-keys.ts";
import type { ConfigDraft } from "./rows.ts";

const KNOWN: readonly string[] = MONITORING.map(({ key }) => key).filter((key) => /^admin\.\w/.test(key));

/** `written`: the keys in zoo.cfg and `-D` flags. Nothing here fails `--strict`. */
export function reportUnmetAdminKeys(
  { admin, adminEnabled }: ConfigDraft,
  written: readonly string[],
  where: (key: string) => string,
  findings: Findings,
): void {
  const warn = (key: string, problem: string): void => findings.add("warning", `${where(key)}: ${problem}`);
  for (const key of written.filter((each) => each.startsWith("admin.") && !KNOWN.includes(each))) {
    const meant = KNOWN.find((known) => isMisspelling(key, known));
    if (meant !== undefined) warn(key, `unknown key; did you mean ${meant}?`);
  }
  if (!adminEnabled) {
    const byChoice = written.includes("admin.enableServer") || written.includes("admin.serverPort");
    const reason = byChoice ? "" : " unless admin.enableServer or admin.serverPort is set";
    for (const key of written.filter((each) => KNOWN.includes(each) && each !== "admin.enableServer"))
      findings.add("note", `${where(key)} has no effect: the AdminServer is off${reason}`);
    return;
  }
  if (admin.needClientAuth && !admin.forceHttps) {
    warn(
      "admin.needClientAuth",
      admin.portUnification
        ? "admin.portUnification also admits plain HTTP, without a certificate; admin.forceHttps=true refuses that"
        : "has no effect on plain HTTP, so no caller needs a certificate; " +
            "it needs admin.forceHttps=true, ssl.quorum.keyStore.location and ssl.quorum.trustStore.location",
    );
  }
  if (admin.portUnification && admin.forceHttps)
    warn("admin.portUnification", "has no effect: admin.forceHttps refuses plain HTTP");
}
