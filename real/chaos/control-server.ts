/** The transport of the control API: JSON over HTTP on loopback, behind a bearer token. */
import { randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { listenHttp, reply } from "../../net/http/listener.ts";
import { createLogger, loggingFacts } from "../../net/logging/logger.ts";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import { parseJson } from "../../sim/base/json.ts";
import { plain } from "../../sim/base/schema.ts";

/** By method and path, such as `GET /state`. */
export type Routes = Readonly<Record<string, (body: unknown) => object | Promise<object>>>;

export interface ControlServer {
  readonly url: string;
  readonly token: string;
  close(): void;
}

export class RequestError extends Error {
  readonly status: number;
  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

const BODY_BYTES_MAX = 64 * 1024;

/** Throws a {@link StartError} if the port is taken. */
export async function serveControl(routes: Routes, tcpPort = 0): Promise<ControlServer> {
  const token = randomBytes(24).toString("hex");
  const answer = async (request: IncomingMessage, response: ServerResponse, { pathname }: URL): Promise<object> => {
    const given = Buffer.from(/^Bearer +(\S+)$/i.exec(request.headers.authorization ?? "")?.[1] ?? "");
    if (given.length !== token.length || !timingSafeEqual(given, Buffer.from(token))) {
      response.setHeader("WWW-Authenticate", "Bearer");
      throw new RequestError(401, 'missing or wrong token; send "Authorization: Bearer $VIVARIUM_TOKEN"');
    }
    const names = Object.keys(routes);
    const method = names.find((name) => name.endsWith(` ${pathname}`))?.split(" ")[0];
    if (method === undefined) throw new RequestError(404, `no such route; there are ${names.join(", ")}`);
    if (method !== request.method) {
      response.setHeader("Allow", method);
      throw new RequestError(405, `${pathname} needs ${method}`);
    }
    const body = await readBody(request, response);
    // Routes that wait have their own time limits.
    request.socket.setTimeout(0);
    return routes[`${method} ${pathname}`]!(body);
  };
  const listener = await listenHttp(
    { host: "127.0.0.1", tcpPort, preferIPv6: false },
    async (request, response, url) => {
      const send = (status: number, body: object): void =>
        reply(response, status, `${JSON.stringify(body, plain)}\n`, "application/json");
      try {
        send(200, await answer(request, response, url));
      } catch (error) {
        send(error instanceof RequestError ? error.status : 500, { error: (error as Error).message });
      }
    },
    loggingFacts(createLogger("warn")),
  ).catch((error: Error) => {
    throw new StartError(`the control API cannot listen: ${error.message}`, ExitCode.unexpected);
  });
  return { url: `http://127.0.0.1:${listener.port}`, token, close: () => listener.close() };
}

async function readBody(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
  const limit = (bytes: number): void => {
    if (bytes > BODY_BYTES_MAX) throw new RequestError(413, `the body is larger than ${BODY_BYTES_MAX} bytes`);
  };
  limit(Number(request.headers["content-length"]));
  if (request.headers.expect !== undefined) response.writeContinue();
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    limit((bytes += chunk.length));
    chunks.push(chunk);
  }
  try {
    return bytes === 0 ? {} : parseJson(Buffer.concat(chunks).toString());
  } catch (error) {
    throw new RequestError(400, `the body is not JSON: ${(error as Error).message}`);
  }
}
