/** Forwards DNS queries for names outside the cluster to the host's resolvers, unchanged except for their id. */
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { readFile } from "node:fs/promises";
import { connect, isIP } from "node:net";
import type { Clock } from "../../machinery/types.ts";
import { frame, split } from "./framing.ts";

export interface Upstream {
  readonly address: string;
  readonly port: number;
}

const MAX_IN_FLIGHT = 256;
const SERVER_TIMEOUT_MS = 2_000;

/** The host's first three resolvers, as in glibc, except for `own`: a cluster must not ask itself. May be empty. */
export async function hostResolvers(own: string, file = "/etc/resolv.conf"): Promise<Upstream[]> {
  const text = await readFile(file, "utf8").catch(() => "");
  return text
    .split("\n")
    .map((line) => /^\s*nameserver\s+(\S+)/.exec(line)?.[1] ?? "")
    .filter((address) => isIP(address) !== 0 && address !== own)
    .slice(0, 3)
    .map((address) => ({ address, port: 53 }));
}

export class Forwarder {
  readonly #upstreams: readonly Upstream[];
  readonly #clock: Clock;
  readonly #stopped = new AbortController();
  #inFlight = 0;

  constructor(upstreams: readonly Upstream[], clock: Clock) {
    this.#upstreams = upstreams;
    this.#clock = clock;
  }

  get available(): boolean {
    return this.#upstreams.length > 0;
  }

  stop(): void {
    this.#stopped.abort();
  }

  /**
   * Returns the first answer of the resolvers, with the query's own id. Undefined if none arrives in time or too many
   * queries are waiting. With `retryOverTcp`, a truncated answer is requested again over TCP.
   */
  async forward(query: Buffer, retryOverTcp = true): Promise<Buffer | undefined> {
    if (this.#inFlight >= MAX_IN_FLIGHT) return undefined;
    this.#inFlight++;
    try {
      for (const upstream of this.#upstreams) {
        const answer = await this.#askOverUdp(upstream, query);
        if (answer && retryOverTcp && isTruncated(answer)) return (await this.#askOverTcp(upstream, query)) ?? answer;
        if (answer) return answer;
      }
      return undefined;
    } finally {
      this.#inFlight--;
    }
  }

  /** Uses a new socket for each query: a random source port and id protect against forged answers (RFC 5452). */
  #askOverUdp({ address, port }: Upstream, query: Buffer): Promise<Buffer | undefined> {
    const id = randomInt(65_536);
    const outgoing = Buffer.from(query);
    outgoing.writeUInt16BE(id, 0);
    return new Promise((resolve) => {
      const socket = createSocket(isIP(address) === 6 ? "udp6" : "udp4");
      let done = false;
      const finish = (answer?: Buffer): void => {
        if (done) return;
        done = true;
        cancel();
        this.#stopped.signal.removeEventListener("abort", onAbort);
        socket.removeAllListeners("message").close();
        resolve(answer);
      };
      const onAbort = (): void => finish();
      const cancel = this.#clock.after(SERVER_TIMEOUT_MS, onAbort);
      this.#stopped.signal.addEventListener("abort", onAbort, { once: true });
      socket.on("error", onAbort);
      socket.on("message", (answer) => {
        if (answer.length < 12 || answer.readUInt16BE(0) !== id) return;
        answer.writeUInt16BE(query.readUInt16BE(0), 0);
        finish(answer);
      });
      // A connected socket only accepts answers from this server, and reports at once if nobody listens there.
      // Without a route to the server, the callback gets the error instead of the socket's listeners.
      socket.connect(port, address, (error?: Error) => (error || done ? finish() : socket.send(outgoing)));
    });
  }

  #askOverTcp({ address, port }: Upstream, query: Buffer): Promise<Buffer | undefined> {
    return new Promise((resolve) => {
      const socket = connect({ host: address, port, signal: this.#stopped.signal });
      const cancel = this.#clock.after(SERVER_TIMEOUT_MS, () => socket.destroy());
      let received = Buffer.alloc(0);
      let answer: Buffer | undefined;
      socket.on("error", () => socket.destroy());
      socket.on("data", (chunk: Buffer) => {
        received = Buffer.concat([received, chunk]);
        [answer] = split(received).messages;
        if (answer) socket.destroy();
      });
      socket.once("close", () => {
        cancel();
        resolve(answer);
      });
      socket.end(frame(query));
    });
  }
}

/** Reads the header's flag TC. */
const isTruncated = (message: Buffer): boolean => (message.readUInt8(2) & 2) !== 0;
