import { connect } from "node:net";

/** Sends a four-letter word to a server. Undefined if it does not answer within `timeout` ms. */
export function fourLetterWord(
  port: number,
  word: string,
  timeout = 5000,
  host = "127.0.0.1",
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ port, host });
    let answer = "";
    socket.setEncoding("utf8").setTimeout(timeout, () => socket.destroy());
    socket.on("connect", () => socket.write(word));
    socket.on("data", (text: string) => (answer += text));
    socket.on("error", () => {});
    socket.on("close", () => resolve(answer === "" ? undefined : answer));
  });
}

/** The mode in an answer to `srvr`, such as `leader`. Undefined while the server does not serve. */
export function modeOf(answer = ""): string | undefined {
  return /^Mode: (.*)$/m.exec(answer)?.[1];
}
