/** Tests that the four-letter words report a client's session and watch, and the server's settings. */
import { Code } from "../../core/protocol/codes.ts";
import type { ProbeContext } from "./probe.ts";
import { ProbeFailure } from "./expect.ts";

export function words({ connect, path, mode, config }: ProbeContext): void {
  const client = connect().handshake();
  client.call({ op: "exists", path, watch: true }, Code.NONODE);
  const session = `0x${client.session.sessionId.toString(16)}`;
  const summary = `Latency min/avg/max: [\\d./]+\nReceived: \\d+\nSent: \\d+\nConnections: [1-9]\\d*\nOutstanding: \\d+\nZxid: 0x\\w+\nMode: ${mode}\nNode count: \\d+\n`;
  const patterns = {
    ruok: "^imok$",
    isro: "^rw$",
    envi: "^Environment:\n",
    gtmk: "^\\d+$",
    srvr: `^Zookeeper version: .+\n${summary}`,
    stat: `^Zookeeper version: .+\nClients:\n( /.+\n)+\n${summary}`,
    cons: `queued=0,recved=2,sent=2,sid=${session},lop=EXIS,est=\\d+,to=${config.maxSessionTimeout},lcxid=0x1,`,
    conf: `^(\\w+=.+\n)+tickTime=${config.tickTime}\n(\\w+=.*\n)+${mode === "standalone" ? "$" : "membership: \nserver"}`,
    dirs: "^datadir_size: \\d+\nlogdir_size: \\d+\n$",
    dump: `^SessionTracker dump:\n[^]*${session}[^]*ephemeral nodes dump:\n[^]*sessionId: ${session}\n`,
    wchs: "^[1-9]\\d* connections watching [1-9]\\d* paths\nTotal watches:[1-9]\\d*\n$",
    wchc: `${session}\n\t${path}\n`,
    wchp: `${path}\n\t${session}\n`,
    mntr: `^(?=[^]*zk_server_state\t${mode}\n)(zk_[^\t\n]+\t(?!NaN|undefined).+\n)+$`,
    hash: "^(\\w+: -?\\d+\n)*$",
    crst: "^Connection stats reset",
    srst: "^Server stats reset",
  };
  for (const [word, pattern] of Object.entries(patterns)) {
    const [text, expected] = [connect().word(word), new RegExp(pattern)];
    if (!expected.test(text))
      throw new ProbeFailure(`${word}: ${JSON.stringify(text.slice(0, 400))} does not match ${expected}`);
  }
  client.closeSession();
}
