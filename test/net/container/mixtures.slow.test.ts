/** Services that carry variables of another image, which their own ignores, with each choice of mounts. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isWithin } from "../../../net/container/mounts.ts";
import { type Image, IMAGES } from "../../../net/container/variables.ts";
import { sized } from "../../support/size.ts";
import { type Outcome, plan, type Variables } from "./container.ts";

interface Style {
  /** Every service of this image has these. */
  readonly always: Variables;
  readonly lists: readonly Variables[];
  readonly optional: Variables;
  /** Variables that restrict access, with the line that each must give. */
  readonly restricting: Readonly<Record<string, readonly [value: string, line: string]>>;
  /** Drawn only as stray variables. */
  readonly admitting: Variables;
  readonly mounts: readonly (readonly string[])[];
  readonly directories: readonly string[];
}

const NO_ADMIN = "admin.enableServer=false";
const STYLES: Readonly<Record<Image, Style>> = {
  official: {
    always: { ZOO_MY_ID: "1" },
    lists: [{ ZOO_SERVERS: "server.1=o:1:2;2181" }, { ZOO_SERVERS: "server.1=o:1:2;2181 server.2=p:1:2;2181" }],
    optional: { ZOO_STANDALONE_ENABLED: "true", ZOO_PORT: "2183", ZOO_LOG4J_PROP: "INFO" },
    restricting: {},
    admitting: {},
    mounts: [["/data", "/datalog"], ["/data"]],
    directories: ["/data", "/datalog"],
  },
  confluent: {
    always: { ZOOKEEPER_CLIENT_PORT: "32181" },
    lists: [{ ZOOKEEPER_SERVERS: "c:1:2;d:1:2", ZOOKEEPER_SERVER_ID: "2" }],
    optional: { ZOOKEEPER_TICK_TIME: "500", KAFKA_HEAP_OPTS: "-Xmx1g", KAFKA_OPTS: "-Dzookeeper.snapCount=7" },
    restricting: {
      ZOOKEEPER_ADMIN_ENABLE_SERVER: ["false", NO_ADMIN],
      ZOOKEEPER_SSL_QUORUM: ["true", "sslQuorum=true"],
      ZOOKEEPER_CLIENT_PORT_ADDRESS: ["127.0.0.1", "clientPortAddress=127.0.0.1"],
    },
    admitting: { ZOOKEEPER_SKIP_ACL: "yes" },
    mounts: [
      ["/var/lib/zookeeper/data", "/var/lib/zookeeper/log"],
      ["/var/lib/zookeeper/data"],
      ["/var/lib/zookeeper"],
    ],
    directories: ["/var/lib/zookeeper/data", "/var/lib/zookeeper/log"],
  },
  bitnami: {
    always: { ALLOW_ANONYMOUS_LOGIN: "yes" },
    lists: [{ ZOO_SERVERS: "a:1:2,b:1:2,c:1:2", ZOO_SERVER_ID: "3" }],
    optional: { ZOO_PORT_NUMBER: "2182", ZOO_HEAP_SIZE: "512", ZOO_AUTOPURGE_INTERVAL: "1" },
    restricting: {
      ZOO_ENABLE_ADMIN_SERVER: ["no", NO_ADMIN],
      ZOO_TLS_CLIENT_ENABLE: ["yes", "secureClientPort=3181"],
      ZOO_CFG_sessionRequireClientSASLAuth: ["true", "sessionRequireClientSASLAuth=true"],
    },
    admitting: { ZOO_CFG_skipACL: "yes" },
    mounts: [["/bitnami"], ["/bitnami/zookeeper"], ["/bitnami/zookeeper/data"]],
    directories: ["/bitnami/zookeeper/data"],
  },
};

const some = (variables: Variables): fc.Arbitrary<Variables> =>
  fc.subarray(Object.entries(variables)).map((entries) => Object.fromEntries(entries));
const merged = (...parts: fc.Arbitrary<Variables>[]): fc.Arbitrary<Variables> =>
  fc.tuple(...parts).map((all) => Object.fromEntries(all.flatMap((each) => Object.entries(each))));

function extras({ lists, optional, restricting }: Style): fc.Arbitrary<Variables> {
  const restrictions = Object.fromEntries(Object.entries(restricting).map(([name, [value]]) => [name, value]));
  return merged(
    fc.constantFrom<Variables>({}, ...lists),
    some(optional),
    fc.oneof(fc.constant({}), some(restrictions)),
  );
}

function mixtures(image: Image, other: Image) {
  const [own, foreign] = [STYLES[image], STYLES[other]];
  const anyMounts = IMAGES.map((each) => fc.constantFrom([], ...STYLES[each].mounts));
  return fc.record({
    variables: merged(fc.constant(own.always), extras(own)),
    // Each of these two images reads ZOO_SERVERS, so it cannot be a stray variable between them.
    strays: merged(some({ ...foreign.always, ...foreign.admitting }), extras(foreign)).map(({ ...strays }) => {
      if (![image, other].includes("confluent")) delete strays["ZOO_SERVERS"];
      return strays;
    }),
    mounts: fc.oneof(
      fc.constantFrom(...own.mounts),
      fc.tuple(...anyMounts).map((all) => all.flat()),
    ),
    hasData: fc.boolean(),
  });
}

const behaviour = ({ lines, settings }: Outcome) => ({
  lines: lines!.toSorted(),
  flags: settings.flags.map(({ key }) => key),
});

const PAIRS = IMAGES.flatMap((image) =>
  IMAGES.filter((other) => other !== image).map((other) => [image, other] as const),
);

test.each(PAIRS)(
  "a service of %s with variables of %s runs as its own, or is refused by name",
  async (image, other) => {
    const style = STYLES[image];
    const property = fc.property(mixtures(image, other), ({ variables, strays, mounts, hasData }) => {
      const isMounted = (directory: string): boolean => mounts.some((each) => isWithin(directory, each));
      const data = hasData && style.directories.every(isMounted) ? style.directories : [];
      const all = { ...strays, ...variables };
      const mixed = plan(all, { mounts, data });
      for (const error of mixed.errors)
        expect(error).toMatch(new RegExp(`^(${Object.keys(all).join("|")})\\b|^ZOO\\w+: is missing`));
      if (mixed.errors.length > 0) return;

      // It loses no data.
      if (data.length > 0) expect(mixed.directories).toEqual(data);
      if (mounts.length > 0) expect(mixed.directories.filter((each) => !isMounted(each))).toEqual([]);
      expect(mixed.passing).toHaveLength(mounts.length > 0 ? 0 : 1);
      expect(plan(all, { mounts, data: mixed.directories })).toMatchObject({ directories: mixed.directories });

      // It loses no access control.
      for (const [name, [, line]] of Object.entries(style.restricting))
        if (name in variables) expect(mixed.lines).toContain(line);
      // On the other image's volume, a service cannot be told from one of that image.
      if (mixed.directories[0] !== STYLES[other].directories[0]) expect(mixed.text).not.toContain("skipACL");

      // Where the container shows which image is its own, the stray variables change nothing.
      const hasOwnVolume = data.length > 0 || style.mounts.some((each) => each.join() === mounts.join());
      const isShown =
        hasOwnVolume && (image !== "official" || "ZOO_SERVERS" in variables || !("ZOOKEEPER_SERVERS" in strays));
      if (isShown) expect(behaviour(mixed)).toEqual(behaviour(plan(variables, { mounts, data })));
    });
    await fc.assert(property, { numRuns: sized(15, 200), seed: 1 });
  },
  120_000,
);

test("a list of members stays in force on an ensemble's data, on the volume of any image", () => {
  const { directories: data, always } = STYLES.confluent;
  const variables = { ...always, ...STYLES.official.lists[1] };
  expect(plan(variables, { mounts: data, data }).errors).toEqual([expect.stringMatching(/^ZOO_SERVERS lists/)]);
  const member = plan(variables, { mounts: data, data, files: [`${data[0]!}/version-2/currentEpoch`] });
  expect(member).toMatchObject({ errors: [], lines: expect.arrayContaining(["server.2=p:1:2;2181"]) });
});

test("a volume does not put a skipACL in force that the variables alone would ignore", () => {
  const { directories: data, always, admitting } = STYLES.confluent;
  const errors = (strays: Variables) => plan({ ...always, ...admitting, ...strays }, { mounts: data, data }).errors;
  for (const strays of [STYLES.official.always, STYLES.official.lists[0]!]) {
    const [name] = Object.keys(strays);
    expect(errors(strays)).toEqual([expect.stringMatching(`^ZOOKEEPER_SKIP_ACL would bypass ACLs.* ${name!} is set`)]);
  }
  expect(errors({})).toEqual([]);
  expect(errors(STYLES.bitnami.always)).toEqual([]);
});
