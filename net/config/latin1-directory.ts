/**
 * Finds data that is stored under the Latin-1 reading of a directory's UTF-8 name. Apache reads every zoo.cfg that way, and
 * releases before 0.12.0 read a file that had one byte of Latin-1. A server would otherwise start empty beside that data.
 */
import fs from "node:fs";
import path from "node:path";

/** Why the server must not use `directory`, as the configuration spells it; undefined if it may. */
export function whyDataIsElsewhere(directory: string): string | undefined {
  const asLatin1 = Buffer.from(directory).toString("latin1");
  if (asLatin1 === directory || hasData(directory) || !hasData(asLatin1)) return undefined;
  const escaped = asLatin1.replaceAll(
    /[^ -[\]-~]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  return `has no data, but a server that read this name as Latin-1 has stored data; to keep that data, write ${escaped}`;
}

function hasData(directory: string): boolean {
  return fs.existsSync(path.resolve(directory, "version-2"));
}
