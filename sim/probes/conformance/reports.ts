/** Tests the exact text of the four-letter words (`bed.word`) and the audit log. `#` in a template is any number. */
import type { Millis } from "../../../core/actor.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import type { Request } from "../../workload/steps.ts";
import { CREATE_MODES } from "../../workload/steps.ts";
import { expectEqual, expectText } from "../expect.ts";
import { jute } from "../jute.ts";
import type { Testbed } from "./testbed.ts";
import { SETTLING } from "./testbed.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";

const path = "/r";
/** Each request, its name in `cons`, and its audit event. */
const OPERATIONS: readonly (readonly [Request, string, string?])[] = [
  [{ op: "create", path, stat: true }, "CREA", "create znode=/r znode_type=persistent"],
  ...CREATE_MODES.map(
    (mode, i) =>
      [
        { op: "create", path: `/r/${i}`, mode, ...(mode.endsWith("Ttl") && { ttl: 1e6 }) },
        "CREA",
        `create znode=/r/${i}${mode.includes("Seq") ? `000000000${i}` : ""} znode_type=${mode.replace(/[A-Z]/g, "_$&").toLowerCase()}`,
      ] as const,
  ),
  [
    { op: "multi", ops: [{ op: "create", path: "/r/m", mode: "persistentSequential" }] },
    "MULT",
    "create znode=/r/m0000000007 znode_type=persistent_sequential",
  ],
  [{ op: "delete", path: "/r/30000000003" }, "DELE", "delete znode=/r/30000000003"],
  [{ op: "setData", path }, "SETD", "setData znode=/r"],
  [{ op: "setACL", path: "/r/0", acl: "read" }, "SETA", "setAcl znode=/r/0 acl=world:anyone:r"],
  [{ op: "getACL", path }, "GETA"],
  [{ op: "getChildren", path }, "GETC"],
  [{ op: "getChildren2", path }, "GETC"],
  [{ op: "sync", path }, "SYNC"],
  [{ op: "multiRead", paths: [path] }, "MLTR"],
  [{ op: "addWatch", path }, "ADDW"],
  [{ op: "checkWatches", path, type: "any" }, "CHKW"],
  [{ op: "removeWatches", path, type: "any" }, "REMW"],
  [{ op: "getEphemerals", path }, "GETE"],
  [{ op: "getAllChildrenNumber", path }, "GETACN"],
  [{ op: "whoAmI" }, "HOMI"],
  [{ op: "exists", path: "/", watch: true }, "EXIS"],
  [{ op: "getData", path, watch: true }, "GETD"],
];

export function probeReports(bed: Testbed): void {
  const description = {
    ...DEFAULT_SERVER_CONFIG.description,
    clientPort: 2181,
    environment: [
      ["a", "1"],
      ["b", "2"],
    ] as const,
  };
  bed.restart({ description });
  const { clock } = bed.ensemble.host(bed.server);
  const client = bed.session();
  const session = `0x${client.session.sessionId.toString(16)}`;
  const expectWord = (word: string, template: string): void => expectText(word, bed.word(word), template);
  const asker = " /probe:0[0](queued=0,recved=1,sent=0)\n";
  const expectCons = (packets: number, name: string, rest: string): void =>
    expectWord(
      "cons",
      ` /probe:0[1](queued=0,recved=${packets},sent=${packets},sid=${session},lop=${name},est=#,to=10000,${rest})\n${asker}\n`,
    );
  const lastReply = (xid: number, latency: string | undefined): string =>
    `lcxid=0x${xid.toString(16)},lzxid=0x${client.zxid.toString(16)},lresp=#,llat=${latency},minlat=${latency},avglat=${latency},maxlat=${latency}`;
  const audited = (): string => bed.audit.splice(0).join("; ").replaceAll("\t", " ");
  const who = `session=${session} user=probe ip=probe operation=`;
  audited();
  for (const [i, [request, name, event]] of OPERATIONS.entries()) {
    client.call(request);
    expectCons(i + 2, name, lastReply(i + 1, "#"));
    expectEqual("the audit log", audited(), event === undefined ? "" : `${who}${event} result=success`);
  }
  expectWord("crst", "Connection stats reset.\n");
  expectCons(0, "NA", "lzxid=0xffffffffffffffff,lresp=0,llat=0,minlat=0,avglat=0,maxlat=0");
  expectWord("srst", "Server stats reset.\n");
  const summary = `Connections: 2\nOutstanding: 0\nZxid: 0x${client.zxid.toString(16)}\nMode: ${bed.mode}\nNode count: 13\n${bed.mode === "leader" ? "Proposal sizes last/min/max: -1/-1/-1\n" : ""}`;
  expectWord(
    "stat",
    `Zookeeper version: ${description.version}\nClients:\n /probe:0[1](queued=0,recved=0,sent=0)\n${asker}\nLatency min/avg/max: 0/0.0/0\nReceived: 1\nSent: 1\n${summary}`,
  );
  client.call({ op: "multi", ops: [{ op: "delete", path }] });
  expectEqual("the audit log", audited(), `${who}multiOperation result=failure`);
  expectCons(1, "MULT", lastReply(OPERATIONS.length + 1, bed.metrics().get("max_latency")));
  client.callRaw(OpCode.setACL, [path, 1, 31, "auth", "user:password", -1], Code.INVALIDACL);
  expectEqual("the audit log", audited(), `${who}setAcl znode=/r acl=auth::cdrwa result=failure`);
  expectWord("envi", "Environment:\na=1\nb=2\n");
  expectWord("wchs", "1 connections watching 2 paths\nTotal watches:2\n");
  expectWord("wchc", `${session}\n\t/\n\t/r\n\n`);
  expectWord("wchp", `/\n\t${session}\n/r\n\t${session}\n\n`);
  const mask = BigInt.asIntN(64, BigInt(bed.prng.next()) * 0x1_0000_0001n);
  const setter = bed.connect().sendBytes(encodeUtf8("stmk"));
  setter.expectSilence("stmk without its mask");
  expectEqual("stmk", setter.sendBytes(jute(mask)).word(""), String(mask));
  expectWord("gtmk", String(mask));
  expectSettings(bed);

  // Any date within 200 years.
  const step = bed.prng.below(73_000) * 86_401_000;
  clock.stepWall(step);
  const wall = clock.wall(bed.ensemble.world.now);
  const dump = bed
    .word("dump")
    .replace(/(?<=expire at ).*(?=:)/g, (date) =>
      Array.from({ length: 13 }, (_, i) => javaDate(wall + (9 + i) * 1000)).includes(date) ? "its timeout" : date,
    );
  clock.stepWall(-step);
  const sessions =
    bed.server === bed.leader
      ? `Session Sets (1)/(1):\n1 expire at its timeout:\n\t${session}\n`
      : `Global Sessions(1):\n${session}\t10000ms\n`;
  // The two connections expire together or apart.
  expectText(
    "dump",
    dump.replace(/1 expire at its timeout:\n(?=.*: 0x0\n)/, ""),
    `SessionTracker dump:\n${sessions}ephemeral nodes dump:\nSessions with Ephemerals (1):\n${session}:\n\t/r/1\nConnections dump:\nConnections Sets (#)/(2):\n# expire at its timeout:\n\tip: /probe:0 sessionId: ${session}\n\tip: /probe:0 sessionId: 0x0\n`,
  );
  client.closeSession();
  bed.host.wait(SETTLING);
  const removal = `session=${session} user=zookeeper operation=ephemeralZNodeDeletionOnSessionCloseOrExpire znode=/r/1 result=success`;
  expectEqual("the audit log", audited(), bed.ensemble.names.map(() => removal).join("; "));
  expectWord("wchs", "0 connections watching 0 paths\nTotal watches:0\n");
}

function expectSettings(bed: Testbed): void {
  bed.host.wait(SETTLING);
  const { disk, ensemble } = bed;
  const sizeOf = (volume: string): number =>
    disk
      .names()
      .filter((name) => name.startsWith(`${volume}version-2/`))
      .reduce((sum, name) => sum + disk.file(name)!.size, 0);
  const [data, log] = [sizeOf("data/"), sizeOf("log/") || sizeOf("data/")];
  expectEqual("dirs", bed.word("dirs"), `datadir_size: ${data}\nlogdir_size: ${log}\n`);
  const own = `clientPort=2181 secureClientPort=-1 dataDir=data/version-2 dataDirSize=${data} dataLogDir=log/version-2 dataLogSize=${log} tickTime=200 maxClientCnxns=60 minSessionTimeout=400 maxSessionTimeout=10000 clientPortListenBacklog=-1 serverId=${ensemble.names.indexOf(bed.server) + 1} `;
  const member = `initLimit=7 syncLimit=3 electionAlg=3 electionPort=3888 quorumPort=2888 peerType=${Number(bed.mode === "observer")} `;
  const lines = (text: string): string => text.replaceAll(" ", "\n");
  expectEqual(
    "conf",
    bed.word("conf"),
    bed.mode === "standalone" ? lines(own) : `${lines(own + member)}membership: \n${ensemble.members}\nversion=0`,
  );
}

/** Formats a date as Java does. It counts through the months, independently of the server's formula. */
function javaDate(wall: Millis): string {
  let day = Math.floor(wall / 86_400_000);
  const weekday = "Thu Fri Sat Sun Mon Tue Wed".split(" ")[day % 7]!;
  const two = (value: number): string => String(Math.floor(value)).padStart(2, "0");
  const time = [(wall / 3_600_000) % 24, (wall / 60_000) % 60, (wall / 1000) % 60].map(two).join(":");
  for (let year = 1970; ; year++) {
    const Feb = year % (year % 100 === 0 ? 400 : 4) === 0 ? 29 : 28;
    for (const [i, days] of [31, Feb, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31].entries()) {
      const month = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ")[i]!;
      if (day < days) return `${weekday} ${month} ${two(day + 1)} ${time} UTC ${year}`;
      day -= days;
    }
  }
}
