/** The command `shed_connections` of Apache 3.10: closes a share of the clients' connections, so that they move to other members. */
import type { ClientLink } from "../../core/server/clients/connection.ts";
import { authorize } from "./authorize.ts";
import { CommandError, NOT_SERVING, serving } from "./command.ts";
import type { Command, Fields, ServingCall } from "./command.ts";

const BODY_BYTES_MAX = 1024;
const EXAMPLE = 'send a body such as {"percentage": 30}';

export const SHED_COMMAND: Command = {
  ...serving("shed_connections shed", shed),
  method: "POST",
  privileged: true,
  audited: true,
};

async function shed(call: ServingCall): Promise<Fields> {
  const { instance, port, query } = call;
  authorize(call);
  if (query.size > 0) throw new CommandError(400, `This command takes no parameters in its URL; ${EXAMPLE}`);
  const percentage = percentageIn(await bodyOf(call));
  // The role or the ACL may have changed while the body arrived.
  const { state } = instance.monitor.status();
  if (state === undefined) throw new CommandError(503, NOT_SERVING);
  authorize(call, state.tree);

  const chosen = sample([...port.links()].filter(canMove), percentage);
  instance.host.run((cx) => {
    port.begin(cx);
    for (const link of chosen) port.close(cx, link, "an operator sheds connections");
    cx.facts.log("info", "shed connections", { connections: chosen.length, percentage });
  });
  return { connections_shed: chosen.length, percentage_requested: percentage };
}

/** No other server knows a local session, so it would expire. */
function canMove({ phase, tracked }: ClientLink): boolean {
  return phase === "open" && tracked?.local === false;
}

function sample<T>(all: readonly T[], percentage: number): T[] {
  const shuffled = all.map((one) => ({ one, rank: Math.random() })).sort((a, b) => a.rank - b.rank);
  return shuffled.slice(0, Math.round((all.length * percentage) / 100)).map(({ one }) => one);
}

async function bodyOf({ request, response }: ServingCall): Promise<string> {
  if (request.headers.expect !== undefined) response.writeContinue();
  let body = "";
  for await (const part of request.iterator({ destroyOnReturn: false })) {
    body += (part as Buffer).toString("latin1");
    if (body.length > BODY_BYTES_MAX) throw new CommandError(413, `The body has more than ${BODY_BYTES_MAX} bytes`);
  }
  return body;
}

/** The messages begin as Apache's do. Apache also takes a number in quotes. */
function percentageIn(body: string): number {
  if (body.trim() === "") throw new CommandError(400, `Request body is required; ${EXAMPLE}`);
  let fields: Record<string, unknown>;
  try {
    fields = Object(JSON.parse(body)) as typeof fields;
  } catch {
    throw new CommandError(400, `Invalid JSON or failed to read request body; ${EXAMPLE}`);
  }
  const { percentage, ...others } = fields;
  if (percentage === undefined) throw new CommandError(400, "Missing required field: percentage");
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw new CommandError(400, `Unknown field "${unknown}"; ${EXAMPLE}`);
  if (typeof percentage === "object" || !/^(100|\d?\d)$/.test(`${percentage as number | string}`))
    throw new CommandError(400, "Percentage must be between 0 and 100, and a whole number");
  return Number(percentage);
}
