/** Which scenario files a command may replace. Users write the same format, so the whole text decides. */
import type { OutputKind } from "../../net/system/output-file.ts";
import { isAsWritten } from "../../sim/explore/failure-file.ts";

export const SAVED_SCENARIO: OutputKind = {
  name: "an unedited scenario that Vivarium saved",
  head: /^\{\n(?: {2}"|\n\})/,
  isReplaceable: isAsWritten,
};

/** For `replay a.json --strict --save a.json`, which updates a scenario if that loses nothing but its layout. */
export const UPDATED_SCENARIO: OutputKind = {
  name: 'plain JSON without comments, "repeat" and "$schema", which saving would lose',
  head: /^\s*\{/,
  isReplaceable(text) {
    try {
      JSON.parse(text.trimStart());
    } catch {
      return false;
    }
    return !/"(?:repeat|\$schema)"\s*:/.test(text);
  },
};
