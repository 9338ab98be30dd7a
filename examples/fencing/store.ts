// An HTTP store for one list, kept in a file. It refuses a request whose fencing token is lower than one it has seen.
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

interface State {
  readonly token: number;
  readonly entries: string[];
}

const { FILE = "store.json", PORT = "8080" } = process.env;
let state: State = existsSync(FILE) ? JSON.parse(readFileSync(FILE, "utf8")) : { token: 0, entries: [] };

function save(next: State): void {
  writeFileSync(`${FILE}.tmp`, JSON.stringify(next));
  renameSync(`${FILE}.tmp`, FILE);
  state = next;
}

createServer((request, response) => {
  const handle = (body: string): unknown => {
    const token = Number(request.headers["fencing-token"] ?? state.token);
    if (token < state.token) return response.writeHead(409).end();
    if (request.method === "PUT") save({ token, entries: JSON.parse(body) });
    else if (token > state.token) save({ ...state, token });
    return response.end(JSON.stringify(state.entries));
  };
  text(request).then(handle, () => response.destroy());
}).listen(Number(PORT));
