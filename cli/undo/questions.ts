/** The conflicts that only the operator can decide. The import changes nothing until a flag answers each. */
import { plural } from "../../sim/base/text.ts";
import type { Plan } from "./plan.ts";
import { namesOf } from "./preview.ts";

const NAMED = 20;

/** Lines for the operator, or none. */
export function openQuestions({ choices, newer, passed, doubtful }: Plan, chroot: string): string[] {
  const lines: string[] = [];
  const reused = [...newer, ...passed];
  if (choices.newer === "fail" && reused.length > 0)
    lines.push(
      `Choose for ${plural(reused.length, "node")} with reused numbers: ${namesOf(chroot, reused, NAMED)}`,
      "  If the application takes every child, as from a queue, or stores the names of these nodes, add -skip newer. They keep their numbers, and a reader that goes on from a stored position may never see them.",
      "  If it reads them as a log from a stored position, and does not store their names, add -append. They move to the end under new names, and a reader may see them a second time.",
      "  Where their parents need different choices, export and import those subtrees one by one.",
    );
  if (choices.doubtful === "fail" && doubtful.size > 0)
    lines.push(
      `Choose for ${plural(doubtful.size, "node")} in doubt: ${namesOf(chroot, [...doubtful], NAMED)}`,
      "  An earlier import may have created them, and a client may have consumed them since.",
      "  If the application has had them all, add -skip doubtful. They are left out.",
      "  If it has had none, or may get them twice, add -doubtful. They are created.",
      "  Otherwise, remove those that it has had from this file, with their descendants, and then add -doubtful.",
      "  If a second mistake has deleted them, `vivarium data history` prints the export of just that deletion. Import that instead.",
    );
  return lines;
}
