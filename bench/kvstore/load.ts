/**
 * A client for what redis-benchmark can't send. It shares the processors with the servers, so it does little for a
 * packet: otherwise it would slow a server that answers in two packets more than one that answers in one.
 */
import { connect } from "node:net";
import { inParallel, type Throughput, throughput, timed } from "../harness/measure.ts";
import { HOST } from "./systems.ts";

/** Both are Latin-1. The request is sent in one write, and any other reply fails the benchmark. */
export type Exchange = readonly [request: string, reply: string];

export const OK = "+OK\r\n";
export const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
export const command = (...words: string[]): string => `*${words.length}\r\n${words.map(bulk).join("")}`;
/** As redis-benchmark names them. */
export const keyOf = (number: number): string => `key:${String(number).padStart(12, "0")}`;

const buffer = Buffer.alloc(64 * 1024);

/** Each client has one exchange under way, until `next` has no more. */
export async function runLoad(port: number, clients: number, next: () => Exchange | undefined): Promise<Throughput> {
  const latenciesMs: number[] = [];
  const { seconds } = await timed(() => inParallel(clients, () => runClient(port, next, latenciesMs)));
  return throughput(latenciesMs, seconds);
}

function runClient(port: number, next: () => Exchange | undefined, latenciesMs: number[]): Promise<void> {
  return new Promise((resolve, reject) => {
    let missing = "";
    let sentAt = 0;
    const send = (): void => {
      const exchange = next();
      if (!exchange) return void socket.destroy();
      missing = exchange[1];
      sentAt = performance.now();
      socket.write(exchange[0], "latin1");
    };
    const callback = (length: number): boolean => {
      const text = buffer.toString("latin1", 0, length);
      if (missing.slice(0, length) !== text) socket.destroy(new RangeError(`Wrong reply: ${text.slice(0, 200)}`));
      missing = missing.slice(length);
      if (missing !== "" || socket.destroyed) return true;
      latenciesMs.push(performance.now() - sentAt);
      send();
      return true;
    };
    const socket = connect({ host: HOST, port, noDelay: true, onread: { buffer, callback } }, send);
    socket.on("error", reject).on("close", () => resolve());
    socket.on("end", () => reject(new RangeError("The server has closed the connection.")));
  });
}
