/** The value types of zoo.cfg, each with a description, an example and a parser. */

export interface ValueKind<T> {
  /** Ends the sentence `"x" is not …`. */
  readonly name: string;
  /** Takes the place of `name` for a value that only the bounds rule out. */
  readonly nameWithRange?: (text: string) => string | undefined;
  readonly example: string;
  readonly parse: (text: string) => T | undefined;
}

export function integer(unit: string, example: number, min: number = 0, max: number = 0x7fff_ffff): ValueKind<number> {
  const bounds = min > 0 ? ` of at least ${min}` : "";
  const kind = `a whole number${unit === "" ? "" : ` of ${unit}`}`;
  return {
    name: `${kind}${bounds}`,
    nameWithRange: (text) => (/^([+-]?\d+|(0x|#)[\da-f]+)$/i.test(text) ? `${kind} from ${min} to ${max}` : undefined),
    example: String(example),
    parse(text) {
      // Java's Integer.decode also reads hexadecimal.
      if (!/^([+-]?\d{1,16}|(0x|#)[\da-f]{1,13})$/i.test(text)) return undefined;
      const value = Number(text.replace("#", "0x"));
      return value >= min && value <= max ? value : undefined;
    },
  };
}

/** A size that 0 turns off. The minimum catches a value that was meant in another unit. */
export function offOrAtLeast(unit: string, example: number, min: number): ValueKind<number> {
  const any = integer(unit, example, 0, Number.MAX_SAFE_INTEGER);
  return {
    name: `0 or a whole number of ${unit} of at least ${min}`,
    example: any.example,
    parse(text) {
      const value = any.parse(text);
      return value === 0 || (value ?? 0) >= min ? value : undefined;
    },
  };
}

/** As a minimum: any negative value is allowed and means "off". */
export const ANY_NEGATIVE: number = -0x8000_0000;

export function milliseconds(example: number, min?: number): ValueKind<number> {
  return integer("milliseconds", example, min);
}

const UNITS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Gives milliseconds. The units are those of Apache 3.10. */
export const hoursOrInterval: ValueKind<number> = {
  name: "a whole number of hours, or one with the unit ms, s, m, h or d",
  example: "24",
  parse(text) {
    const [, amount = text, unit = "h"] = /^([+-]?\d+)(ms|[smhd])$/.exec(text.toLowerCase()) ?? [];
    const value = integer("", 0, ANY_NEGATIVE).parse(amount);
    return value && value * UNITS[unit as keyof typeof UNITS];
  },
};

/** 0 lets the system choose. */
export const tcpPort: ValueKind<number> = {
  name: "a port from 0 to 65535",
  example: "2181",
  parse: (text) => (/^\d{1,5}$/.test(text) && Number(text) <= 65_535 ? Number(text) : undefined),
};

export const flag: ValueKind<boolean> = {
  name: "true or false",
  example: "true",
  parse(text) {
    const lower = text.toLowerCase();
    return lower === "true" ? true : lower === "false" ? false : undefined;
  },
};

export const yesOrNo: ValueKind<boolean> = {
  name: "yes or no",
  example: "yes",
  parse(text) {
    const lower = text.toLowerCase();
    return lower === "yes" ? true : lower === "no" ? false : undefined;
  },
};

export const decimal: ValueKind<number> = {
  name: "a decimal number",
  example: "0.5",
  parse: (text) => (/^[+-]?(\d+\.?\d*|\.\d+)$/.test(text) ? Number(text) : undefined),
};

export function text(example: string): ValueKind<string> {
  return { name: "a non-empty string", example, parse: (value) => (value === "" ? undefined : value) };
}

/** A name or an address to listen at; IPv6 with brackets, as in a URL, or without. */
export const listenHost: ValueKind<string> = {
  name: "a host",
  example: "127.0.0.1",
  parse: (value) => /^\[(.+)\]$/.exec(value)?.[1] ?? (value || undefined),
};

/** Comma-separated; empty items are dropped. */
export function list(example: string): ValueKind<readonly string[]> {
  return {
    name: "a comma-separated list",
    example,
    parse: (value) =>
      value
        .split(",")
        .map((item) => item.trim())
        .filter((item) => item !== ""),
  };
}

export function oneOf<T extends string>(...choices: readonly [T, ...T[]]): ValueKind<T> {
  return {
    name: choices.length === 1 ? `"${choices[0]}"` : `one of ${choices.join(", ")}`,
    example: choices[0],
    parse: (value) => choices.find((choice) => choice.toLowerCase() === value.toLowerCase()),
  };
}
