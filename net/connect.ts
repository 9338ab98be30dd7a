/**
 * `vivarium/connect`: the client on Node, without the server. See docs/client/client.md.
 *
 * ```js
 * const zk = await connect("127.0.0.1:2181");
 * await zk.create("/greeting", "hello");
 * const { data, stat } = await zk.getData("/greeting");
 * await zk.close();
 * ```
 */
export { connect, open } from "./client/client.ts";
export type { ConnectOptions } from "./client/client.ts";
export type { ClientDiallingOptions } from "./client/dialling.ts";
export type { ClientTlsOptions } from "./client/tls.ts";
export type { RequestMessage, StateMessage } from "./client/hooks.ts";
export type { PlainLogger } from "./logging/plain-logger.ts";
export * from "../core/client/index.ts";
export type { SaslExchange, SaslInitiator, SaslResult } from "../core/protocol/sasl.ts";
export type { KerberosLogin } from "./sasl/gssapi-exchanges.ts";
