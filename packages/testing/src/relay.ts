/** A man-in-the-middle relay between two members, for tests. It forwards their traffic, and records it. */
import { connect, createServer, type Socket } from "node:net";

export interface Relay {
  readonly port: number;
  /** Everything that was sent, over all connections and in both directions. */
  heard(): Buffer;
  stop(): Promise<void>;
}

/** Listens on a free port of 127.0.0.1. `port` is called for each connection. */
export async function startRelay(port: () => number, host = "127.0.0.1"): Promise<Relay> {
  const sockets = new Set<Socket>();
  const recorded: Buffer[] = [];
  const forward = (from: Socket, to: Socket): void => {
    sockets.add(from);
    from.on("data", (chunk: Buffer) => {
      recorded.push(chunk);
      to.write(chunk);
    });
    from.on("error", () => {});
    from.on("end", () => to.end());
    from.on("close", () => {
      sockets.delete(from);
      to.destroy();
    });
  };
  const server = createServer({ allowHalfOpen: true }, (incoming) => {
    const outgoing = connect({ port: port(), host, allowHalfOpen: true });
    forward(incoming, outgoing);
    forward(outgoing, incoming);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    port: (server.address() as { port: number }).port,
    heard: () => Buffer.concat(recorded),
    stop: () => {
      for (const socket of sockets) socket.destroy();
      return new Promise((resolve) => server.close(() => resolve()));
    },
  };
}
