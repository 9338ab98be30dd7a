/** Compares a member's file with the lists of the members that run, which admit only the servers that they list. */
import { randomInt } from "node:crypto";
import net from "node:net";
import type { Address } from "../../core/actor.ts";
import { cite } from "../../core/base/manual.ts";
import { usableAddresses } from "../../core/election/addresses.ts";
import { FrameBuffer } from "../../core/jute/frames.ts";
import { ASKER, encodeQuery, encodeQuestion, readVerdict } from "../../core/protocol/admission-messages.ts";
import { ELECTION_FRAME_MAX, readNotification } from "../../core/protocol/election-messages.ts";
import { QuorumConfig } from "../../core/quorum/config.ts";
import type { ServeConfig } from "../config/file.ts";
import { Findings } from "../config/findings.ts";
import { splitAddress } from "../host/tcp.ts";
import type { TlsDialler } from "../host/tcp.ts";
import { quorumTls } from "../tls/quorum.ts";

const ANSWER_MS = 2000;
/** The doctor asks with one of this many highest ids. */
const ASKER_IDS = 2 ** 32;

/** A member that does not answer is no finding. */
export async function checkMemberLists(config: ServeConfig, findings: Findings): Promise<void> {
  const { server, ensemble: ports, where } = config;
  if (ports === undefined || server.ensemble?.verifyMembers !== true) return;
  const file = QuorumConfig.parse(server.ensemble.members);
  if ("error" in file) return;
  // The check of TLS reports stores that are unusable.
  const tls = ports.tlsOut ? new Findings().attempt(() => quorumTls(ports.tls!, false, [], where)) : undefined;
  if (ports.tlsOut && tls === undefined) return;

  const others = [...file.members.values()].filter(({ id }) => id !== ports.own.id);
  const answers = await Promise.all(
    others.map(async ({ id, electionAddresses }) => {
      const lists = await Promise.all(usableAddresses(electionAddresses).map((each) => listAt(each, tls?.dialler)));
      const list = lists.find((each) => each !== undefined);
      return list === undefined ? [] : differences(file, ports.own.id, list).map((text) => ({ id, text }));
    }),
  );
  for (const [text, same] of Map.groupBy(answers.flat(), ({ text }) => text)) {
    const ids = same.map(({ id }) => id).join(", ");
    findings.add("warning", `${where(ports.key)}: the list of server${same.length > 1 ? "s" : ""} ${ids} ${text}`);
  }
}

function differences(file: QuorumConfig, id: number, list: QuorumConfig): string[] {
  const lacking = [...list.members.keys()].filter((other) => !file.has(other));
  const texts = lacking.map(
    (other) =>
      `has a line server.${other}, which this file lacks, and this server admits only the servers that it lists. ` +
      `Unless that server is being removed, or this one is about to learn of it from a reconfig, see ${cite("admission")}`,
  );
  if (!list.has(id))
    return [
      `has no line server.${id}, and a member admits only the servers that it lists. Check that this server belongs ` +
        `to that ensemble. Unless "reconfig -add" is about to add it, see ${cite("admission")}`,
      ...texts,
    ];
  const addressesIn = ({ members }: QuorumConfig): string[] =>
    usableAddresses(members.get(id)!.electionAddresses).map((address) => address.toLowerCase());
  const [own, listed] = [addressesIn(file), addressesIn(list)];
  // A wildcard does not say where the member is.
  if (own.length === 0 || listed.length === 0 || listed.some((address) => own.includes(address))) return texts;
  return [
    `has the election address ${listed.join(" or ")} for server ${id}, and this file has ${own.join(" or ")}. That is ` +
      `right if the others reach this server there, as behind NAT. Otherwise they will not admit it; see ${cite("admission")}`,
    ...texts,
  ];
}

/** Asks who leads, which any caller may. The answer has the configuration of the server at `address`. */
function listAt(address: Address, dialler: TlsDialler | undefined): Promise<QuorumConfig | undefined> {
  const { promise, resolve } = Promise.withResolvers<QuorumConfig | undefined>();
  const { host, port } = splitAddress(address);
  const socket = dialler?.connect(host, port) ?? net.connect({ host, port });
  const timer = setTimeout(resolve, ANSWER_MS, undefined);
  const frames = new FrameBuffer(ELECTION_FRAME_MAX);
  socket.on(dialler === undefined ? "connect" : "secureConnect", () => {
    // To an id that it knows, Apache's server first repeats its last answer, which may have an earlier list.
    socket.write(encodeQuestion(ASKER - 1 - randomInt(ASKER_IDS), undefined));
    socket.write(encodeQuery());
  });
  socket.on("data", (bytes: Buffer) => {
    frames.accept(bytes);
    let status = frames.next();
    if (status === "frame" && readVerdict(frames.bytes, frames.start, frames.end) !== undefined) status = frames.next();
    if (status === "partial") return frames.keep();
    const text = status === "frame" ? readNotification(frames.bytes, frames.start, frames.end)?.config : undefined;
    const list = QuorumConfig.parse(text ?? "");
    resolve("error" in list ? undefined : list);
  });
  for (const event of ["error", "end"]) socket.on(event, () => resolve(undefined));
  return promise.finally(() => {
    clearTimeout(timer);
    socket.destroy();
  });
}
