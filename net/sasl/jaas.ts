/** Parses JAAS files: `Section { login.Module flag key="value" …; };`. Java: sun.security.provider.ConfigFile. */
import { hasUndecoded } from "../../core/base/undecoded.ts";
import { ExitCode, StartError } from "../system/start-error.ts";

export interface LoginModule {
  readonly name: string;
  readonly options: ReadonlyMap<string, string>;
}
export type Jaas = ReadonlyMap<string, readonly LoginModule[]>;

const TOKEN =
  /(\s+|\/\*[^]*?\*\/|\/(?!\*).*)|"(?:[^"\\\n]|\\.){0,8192}"|'(?:[^'\\\n]|\\.){0,8192}'|[\w$.*\u00a1-\uffff-]+|[{};=]/y;
/** JAAS has only octal escapes. */
const UNDECODED =
  "a value has U+FFFD, which stands for bytes that are not UTF-8. Type the character again, and save the file as UTF-8. " +
  String.raw`Or write its octal escape in quotes, such as \351 for é`;
const ESCAPES: Readonly<Record<string, string>> = { a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" };

/** Expands `${name}` from `properties`. Throws a {@link StartError}, which never quotes the text: it holds passwords. */
export function parseJaas(text: string, file: string, properties: ReadonlyMap<string, string> = new Map()): Jaas {
  let [start, end] = [0, 0];
  const fail = (problem: string): never => {
    throw new StartError(`${file}:${text.slice(0, start).split("\n").length}: ${problem}`, ExitCode.invocation);
  };
  /** "" at the end of the file. */
  const next = (): string => {
    while ((start = end) < text.length) {
      TOKEN.lastIndex = start;
      const match = TOKEN.exec(text) ?? fail("unexpected character, or an unclosed quote or comment");
      end = TOKEN.lastIndex;
      if (match[1] === undefined) return hasUndecoded(match[0]) ? fail(UNDECODED) : match[0];
    }
    return "";
  };
  const expect = (symbol: string): void => {
    if (next() !== symbol) fail(`expected "${symbol}"`);
  };
  const word = (token: string, what: string): string =>
    /^[{};=]?$/.test(token) ? fail(`expected ${what}`) : unquote(token);
  const expand = (_: string, name: string): string =>
    name === "/" ? "/" : (properties.get(name) ?? fail("refers to a system property that is not set"));

  const sections = new Map<string, LoginModule[]>();
  for (let title = next(); title !== ""; title = next()) {
    const [section, modules]: [string, LoginModule[]] = [word(title, "a section name"), []];
    if (sections.has(section)) fail("the section is defined twice");
    sections.set(section, modules);
    expect("{");
    for (let name = next(); name !== "}"; name = next()) {
      const options = new Map<string, string>();
      modules.push({ name: word(name, 'a login module or "}"'), options });
      if (!/^(required|requisite|sufficient|optional)$/i.test(next()))
        fail("expected required, requisite, sufficient or optional");
      for (let token = next(); token !== ";"; token = next()) {
        const key = word(token, 'an option or ";"');
        expect("=");
        options.set(key, word(next(), "a value").replace(/\$\{([^{}]+)\}/g, expand));
      }
    }
    expect(";");
  }
  return sections;
}

function unquote(token: string): string {
  if (!/^["']/.test(token)) return token;
  return token
    .slice(1, -1)
    .replace(/\\(?:([0-3]?[0-7]{1,2})|(.))/g, (_, octal: string | undefined, c: string) =>
      octal === undefined ? (ESCAPES[c] ?? c) : String.fromCharCode(Number.parseInt(octal, 8)),
    );
}
