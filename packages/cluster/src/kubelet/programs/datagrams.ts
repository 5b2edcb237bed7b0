/**
 * The UDP mode of the imitation of nc (netcat). There is no connection that could end, so the options say when the
 * program does.
 */
import { createSocket, type Socket } from "node:dgram";

export interface IdleTimeouts {
  /** Exit after this time without a datagram or input; absent means never. */
  readonly idleMs?: number | undefined;
  /** Exit this long after the end of the input; absent means never. */
  readonly drainMs?: number | undefined;
}

/** OpenBSD's nc also sends at most this much at once. */
const MAX_BYTES = 16_384;

/** How long to wait for ICMP "port unreachable". Without it the port counts as open, since a server need not reply. */
const PROBE_MS = 200;

/** Sends the input, and prints the answers. Rejects if the port refuses datagrams. */
export const send = (address: string, port: number, timeouts: IdleTimeouts): Promise<void> =>
  pipeStdio(timeouts, (socket, begin) => socket.connect(port, address, begin));

/**
 * Prints received datagrams. The first sender gets the input, and other senders are ignored. With `fromAll`, all
 * datagrams are printed, and the input is not sent. Rejects if the port can't be opened.
 */
export const receive = (port: number, fromAll: boolean, onListening: () => void): Promise<void> =>
  pipeStdio({}, (socket, begin) => {
    if (!fromAll) socket.once("message", (_, from) => socket.connect(from.port, from.address, begin));
    socket.bind(port, onListening);
  });

/** Rejects if the port refuses datagrams. */
export async function probe(address: string, port: number): Promise<void> {
  const socket = createSocket("udp4");
  try {
    await new Promise((resolve, reject) => {
      socket.on("error", reject);
      socket.connect(port, address, () => socket.send(""));
      // If this process had no CPU meanwhile, the timer fires before a refusal that is already there is read.
      setTimeout(() => setImmediate(resolve), PROBE_MS);
    });
  } finally {
    socket.close();
  }
}

/** `open` calls `begin` once the socket has a peer to which the input can go. */
async function pipeStdio(timeouts: IdleTimeouts, open: (socket: Socket, begin: () => void) => void): Promise<void> {
  const socket = createSocket("udp4");
  let timer: NodeJS.Timeout | undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      const endIn = (ms: number | undefined): void => {
        if (ms === undefined) return;
        clearTimeout(timer);
        timer = setTimeout(resolve, ms);
      };
      socket.on("error", reject);
      socket.on("message", (message) => {
        process.stdout.write(message);
        endIn(timeouts.idleMs);
      });
      open(socket, () => {
        endIn(timeouts.idleMs);
        process.stdin.on("end", () => endIn(timeouts.drainMs));
        process.stdin.on("data", (chunk: Buffer) => {
          for (let at = 0; at < chunk.length; at += MAX_BYTES) socket.send(chunk.subarray(at, at + MAX_BYTES));
          endIn(timeouts.idleMs);
        });
      });
    });
  } finally {
    clearTimeout(timer);
    process.stdin.destroy();
    socket.close();
  }
}
