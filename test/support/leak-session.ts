import net from "node:net";

/** Opens a session that sends nothing more. The socket has data once it is open, and closes if it is refused. */
export function leakSession(port: number): net.Socket {
  const request = Buffer.alloc(48);
  request.writeInt32BE(request.length - 4, 0);
  // The timeout, and the length of the password.
  request.writeInt32BE(600_000, 16);
  request.writeInt32BE(16, 28);
  const socket = net.connect(port, "127.0.0.1").on("error", () => {});
  socket.write(request);
  return socket.resume();
}
