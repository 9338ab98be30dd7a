import { expect, test } from "vitest";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { FOUR_LETTER_WORDS } from "../../../core/protocol/words.ts";
import { ask, bytesOf, metricsOf, RawClient } from "../../support/raw-client.ts";
import type { BenchOptions } from "../../support/server-bench.ts";
import { ServerBench, serverWithClient } from "../../support/server-bench.ts";

const ALL_WORDS = { fourLetterWords: ["*"] };
const open = (options: BenchOptions = {}): ServerBench => new ServerBench(ALL_WORDS, options);
const NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n";
const MASK = new Uint8Array([0, 0, 0, 0, 0, 0, 2, 1]);

test("four-letter words: only srvr is answered, unless the whitelist names the word or is *", () => {
  const strict = new ServerBench();
  expect(ask(strict, "srvr")).toMatch(/^Zookeeper version: /);
  for (const word of FOUR_LETTER_WORDS.filter((word) => word !== "srvr" && word !== "telnet close")) {
    expect(ask(strict, word)).toBe(`${word} is not executed because it is not in the whitelist.\n`);
  }
  const named = new ServerBench({ fourLetterWords: ["ruok"] });
  expect([ask(named, "ruok"), ask(named, "srvr")]).toEqual(["imok", expect.stringMatching(/^Zookeeper version: /)]);
});

test("four-letter words: with read-only mode enabled, isro is answered regardless of the whitelist", () => {
  for (const fourLetterWords of [["srvr"], ["srvr", "ruok"]]) {
    const bench = new ServerBench({ readOnlyModeEnabled: true, fourLetterWords });
    expect([ask(bench, "isro"), ask(bench, "dump")]).toEqual(["rw", expect.stringContaining("not in the whitelist")]);
    expect(ask(new ServerBench({ fourLetterWords }), "isro")).toMatch(/not in the whitelist/);
  }
});

test("four-letter words: every word is answered and closes the connection, even if split or followed by more bytes", () => {
  const bench = open();
  for (const word of FOUR_LETTER_WORDS.filter((word) => word !== "telnet close")) {
    expect(ask(bench, word, MASK)).toBeTypeOf("string");
    const peer = bench.accept();
    for (const byte of [...bytesOf(word), ...MASK]) peer.send(new Uint8Array([byte]));
    expect(peer.closed).toBe(true);
  }
  expect([ask(bench, "ruok\n"), ask(bench, "isro"), ask(bench, "gtmk")]).toEqual(["imok", "rw", "513"]);
});

test("four-letter words: an unknown word is read as an oversized frame length, and gets no answer", () => {
  for (const word of ["xxxx", "GET ", "RUOK"]) expect(ask(open(), word)).toBe("");
});

test("four-letter words: telnet's interrupt closes the connection, or is refused if not whitelisted", () => {
  const interrupt = new Uint8Array([0xff, 0xf4, 0xff, 0xfd]);
  expect(ask(open(), "", interrupt)).toBe("");
  expect(ask(new ServerBench(), "", interrupt)).toMatch(/^telnet close is not executed/);
});

test("four-letter words: on a connection with a session, they are read as a frame length, not a command", () => {
  const { client } = serverWithClient(ALL_WORDS);
  client.peer.send(bytesOf("ruok"));
  expect(client.closed).toBe(true);
  expect(client.peer.takeBytes().length).toBe(0);
});

test("four-letter words: stmk waits for its mask and sets it, and gtmk returns it", () => {
  const bench = open();
  expect(ask(bench, "gtmk")).toBe("306");
  const peer = bench.accept();
  peer.send(bytesOf("stmk"));
  peer.send(MASK.subarray(0, 5));
  expect(peer.closed).toBe(false);
  peer.send(MASK.subarray(5));
  expect(new TextDecoder().decode(peer.takeBytes())).toBe("513");
  expect(peer.closed).toBe(true);
  expect(ask(bench, "stmk", new Uint8Array(8).fill(255))).toBe("-1");
  expect(ask(bench, "gtmk")).toBe("-1");
});

test("four-letter words: stmk without a mask times out like any silent connection", () => {
  const bench = open();
  const peer = bench.accept();
  peer.send(bytesOf("stmk"));
  bench.pass(20_000);
  expect(peer.closed).toBe(true);
});

test("four-letter words: during recovery, most words answer that the server is not serving, and some work normally", () => {
  const bench = open({ asleep: true });
  bench.diskHeld = true;
  bench.start();
  for (const word of FOUR_LETTER_WORDS.filter((word) => !/ruok|isro|gtmk|envi|stmk|telnet/.test(word)))
    expect([word, ask(bench, word)]).toEqual([word, NOT_SERVING]);
  expect(["ruok", "isro", "gtmk"].map((word) => ask(bench, word))).toEqual(["imok", "null", "306"]);
  expect(ask(bench, "envi")).toMatch(/^Environment:\n/);
  expect(ask(bench, "stmk", MASK)).toBe("513");
});

test("four-letter words: srvr and stat report the server's statistics", () => {
  const { bench, client } = serverWithClient(ALL_WORDS);
  client.created("/a");
  expect(ask(bench, "srvr")).toMatch(
    /^Zookeeper version: \S.*\nLatency min\/avg\/max: \d+\/[\d.]+\/\d+\nReceived: 3\nSent: 2\nConnections: 2\nOutstanding: 0\nZxid: 0x2\nMode: standalone\nNode count: 6\n$/,
  );
  expect(ask(bench, "stat")).toMatch(
    /\nClients:\n \/10\.0\.0\.1:40001\[1\]\(queued=0,recved=2,sent=2\)\n \/10\.0\.0\.1:40003\[0\]\(queued=0,recved=1,sent=0\)\n\nLatency/,
  );
});

test("four-letter words: cons lists each connection, and crst and srst reset the statistics", () => {
  const { bench, client } = serverWithClient(ALL_WORDS);
  client.created("/a");
  expect(ask(bench, "cons")).toMatch(
    new RegExp(`sid=0x${client.session.toString(16)},lop=CREA,est=\\d+,to=10000,lcxid=0x1,lzxid=0x2,lresp=\\d+,llat=0`),
  );
  expect(ask(bench, "crst")).toBe("Connection stats reset.\n");
  expect(ask(bench, "srst")).toBe("Server stats reset.\n");
  expect(ask(bench, "cons")).toMatch(/recved=0,sent=0,sid=0x\w+,lop=NA,.*,to=10000,lzxid=0xf{16},.*\n.*sent=0\)\n/);
  expect(ask(bench, "srvr")).toMatch(/Received: 2\n/);
});

test("four-letter words: cons reports the last operation, ignoring logins", () => {
  const { bench, client } = serverWithClient(ALL_WORDS);
  client.created("/a");
  client.auth("digest", "a:b");
  expect(ask(bench, "cons")).toMatch(/recved=3,sent=3,sid=0x\w+,lop=CREA,.*,lzxid=0x2,/);
});

test("four-letter words: dump lists sessions, their ephemerals and connections", () => {
  const { bench, client } = serverWithClient(ALL_WORDS);
  client.created("/mine", "", 1);
  const sid = `0x${client.session.toString(16)}`;
  const text = ask(bench, "dump")!;
  expect(text).toMatch(/^SessionTracker dump:\nSession Sets \(1\)\/\(1\):\n1 expire at \w{3} \w{3} \d\d /);
  expect(text).toContain(`\t${sid}\nephemeral nodes dump:\nSessions with Ephemerals (1):\n${sid}:\n\t/mine\n`);
  expect(text).toContain(`\tip: /10.0.0.1:40001 sessionId: ${sid}\n`);
});

test("four-letter words: wchs, wchc and wchp report data watches", () => {
  const { bench, client } = serverWithClient(ALL_WORDS);
  client.getData("/", true);
  client.exists("/none", true);
  client.getChildren("/", true);
  const sid = `0x${client.session.toString(16)}`;
  expect(ask(bench, "wchs")).toBe("1 connections watching 2 paths\nTotal watches:2\n");
  expect(ask(bench, "wchc")).toBe(`${sid}\n\t/\n\t/none\n\n`);
  expect(ask(bench, "wchp")).toBe(`/\n\t${sid}\n/none\n\t${sid}\n\n`);
});

test("four-letter words: dirs and conf report the directory sizes", () => {
  const { bench, client } = serverWithClient(ALL_WORDS);
  const sizes = (): number[] =>
    /datadir_size: (\d+)\nlogdir_size: (\d+)\n$/.exec(ask(bench, "dirs")!)!.slice(1).map(Number);
  const [data, log] = sizes();
  expect(data).toBeGreaterThan(400);
  client.created("/a", "x".repeat(1000));
  const [dataAfter, logAfter] = sizes();
  expect(dataAfter).toBe(data);
  expect(logAfter! - log!).toBeGreaterThan(1000);
  expect(ask(bench, "conf")).toMatch(
    new RegExp(
      `^clientPort=-1\nsecureClientPort=-1\ndataDir=data/version-2\ndataDirSize=${data}\n(.*\n)*tickTime=3000\n(.*\n)*serverId=1\n$`,
    ),
  );
});

test("four-letter words: a client that disconnects while dirs waits for the disk causes no error", () => {
  const bench = open();
  bench.diskHeld = true;
  const gone = bench.accept();
  gone.send(bytesOf("dirs"));
  const waiting = bench.accept();
  waiting.send(bytesOf("dirs"));
  waiting.send(bytesOf("dirsdirsdirs"));
  gone.cut();
  bench.releaseDisk();
  expect(waiting.closed).toBe(true);
  expect(new TextDecoder().decode(waiting.takeBytes())).toMatch(/^datadir_size: \d+\nlogdir_size: \d+\n$/);
});

test("four-letter words: mntr prints tab-separated keys and values, including the basic metrics", () => {
  const { bench, client } = serverWithClient(ALL_WORDS);
  client.created("/mine", "12345", 1);
  client.getData("/mine", true);
  expect(ask(bench, "mntr")).toMatch(/^(zk_\w+\t\S.*\n)+$/);
  const values = metricsOf(bench);
  const basics = ["server_state", "znode_count", "watch_count", "ephemerals_count", "num_alive_connections"];
  expect(basics.map((key) => values.get(`zk_${key}`))).toEqual(["standalone", "6", "1", "1", "2"]);
});

test("four-letter words: mntr counts refused, accepted and dropped connections", () => {
  const connectionThrottle = { ...DEFAULT_SERVER_CONFIG.connectionThrottle, tokens: 2 };
  const bench = new ServerBench({ ...ALL_WORDS, connectionThrottle });
  const clients = [1, 2, 3].map(() => new RawClient(bench));
  clients[0]!.closeSession();
  clients[1]!.peer.cut();
  const keys = ["connection_rejected", "connection_request_count", "connection_drop_count"];
  const counts = (): unknown[] => keys.map((key) => metricsOf(bench).get(`zk_${key}`));
  expect(counts()).toEqual(["1", "2", "1"]);
  ask(bench, "srst");
  expect(counts()).toEqual(["0", "0", "0"]);
});

test("four-letter words: mntr reports read, write, disk and snapshot latencies, and the bytes of watch events", () => {
  const { bench, client } = serverWithClient(ALL_WORDS);
  client.getData("/", true);
  client.ping();
  client.setData("/", "x");
  bench.pass(1000);
  const metrics = metricsOf(bench);
  const keys = ["cnt_readlatency", "cnt_updatelatency", "cnt_fsynctime", "cnt_snapshottime", "cnt_dbinittime"];
  expect(keys.map((key) => metrics.get(`zk_${key}`))).toEqual(["2", "2", "2", "1", "1"]);
  // A header, type, state, and the path with its length.
  expect(metrics.get("zk_watch_bytes")).toBe(String(16 + 4 + 4 + 5));
  expect([metrics.get("zk_snap_count"), metrics.get("zk_avg_election_time")]).toEqual(["0", "0.0"]);
});

test("four-letter words: hash lists a digest for every 128th zxid", () => {
  const { bench, client } = serverWithClient(ALL_WORDS);
  expect(ask(bench, "hash")).toBe("");
  for (let i = 0; i < 260; i++) client.sendCreate("/s-", "", 2);
  expect(ask(bench, "hash")).toMatch(/^80: -?\d+\n100: -?\d+\n$/);
});

test("four-letter words: cons reports a connection's latencies and its last cxid, which a ping leaves", () => {
  const { bench, client } = serverWithClient(ALL_WORDS);
  ask(bench, "crst");
  expect(ask(bench, "cons")).toContain("minlat=0,avglat=0,maxlat=0");
  for (const latency of [20, 50, 5, 25]) {
    bench.diskHeld = true;
    client.sendCreate(`/${latency}`);
    Object.assign(bench, { diskHeld: false }).advance(latency);
    bench.settle();
  }
  expect(ask(bench, "cons")).toMatch(/queued=0,.*llat=25,minlat=5,avglat=25,maxlat=50/);
  client.take();
  client.ping();
  expect(ask(bench, "cons")).toContain("lcxid=0x4,");
});
