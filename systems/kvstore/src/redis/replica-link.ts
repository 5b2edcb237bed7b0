/**
 * A replica's side of Redis' replication protocol (replication.c): the handshake, the dump, the stream of commands, and
 * acknowledgements. It announces no port, so Sentinel can't reach this replica, and never promotes it.
 */
import type { Socket } from "node:net";
import { pause } from "@coracle/base/async";
import { EMPTY } from "../buffers.ts";
import { encodeRequest } from "../client/client.ts";
import { KvStoreError } from "../errors.ts";
import { addressOf, DEFAULT_TIMEOUT_MS, dialRedis, type RedisAddress, refusedBy } from "./connection.ts";
import { SocketReader } from "./socket-reader.ts";

/** The state after the first `offset` bytes of the history that has this replication ID. */
export interface ReplicationPoint {
  readonly replid: string;
  readonly offset: number;
}

export interface SyncStart extends ReplicationPoint {
  /** Whether a dump comes before the commands. */
  readonly isFull: boolean;
}

/** After a diskless dump, the stream begins with the first ACK that finds the dump's process ended. */
const ACK_INTERVAL_MS = 250;
/** Each read of commands costs a follower a sync, and every shard a commit. So after a small one, writes may gather. */
const FEW_BYTES = 32 * 1024;
const GATHER_MS = 50;
/** Valkey sends a format that this version reads. Older ones lack fields' expiries, and 9.2's may hold commands. */
const DUMP_VERSION = "9.0.0";
/** Valkey fails CLUSTER SETSLOT unless all replicas newer than this acknowledge it within two seconds. */
const STREAM_VERSION = "7.2.0";

/** Its methods reject with `connection`, `refused` or `protocol`. */
export class ReplicaLink implements Disposable {
  readonly #node: RedisAddress;
  readonly #socket: Socket;
  readonly #reader: SocketReader;
  #ackTimer: NodeJS.Timeout | undefined;
  #acknowledged = 0;
  #nextReadAt = 0;

  private constructor(node: RedisAddress, socket: Socket) {
    this.#node = node;
    this.#socket = socket;
    this.#reader = new SocketReader(socket, `The Redis at ${addressOf(node)}`);
  }

  /** Connects and logs in. `signal` breaks the link. */
  static async open(node: RedisAddress, signal?: AbortSignal): Promise<ReplicaLink> {
    const link = new ReplicaLink(node, await dialRedis(node, DEFAULT_TIMEOUT_MS, signal));
    try {
      for (const words of node.login) await link.#call(...words);
      return link;
    } catch (error) {
      link[Symbol.dispose]();
      throw error;
    }
  }

  /** Asks for a dump, for which a user needs no other right than SYNC. */
  sync(): AsyncIterable<Buffer> {
    this.#send("SYNC");
    return this.dump();
  }

  /** Asks for what came after `from`, or for everything. */
  async psync(from?: ReplicationPoint): Promise<SyncStart> {
    await this.#call("REPLCONF", "capa", "eof", "capa", "psync2");
    this.#send("REPLCONF", "version", DUMP_VERSION);
    // Redis answers that with an error.
    const isValkey = (await this.#reader.readLine()) === "+OK";
    const line = await this.#call("PSYNC", from?.replid ?? "?", String(from ? from.offset + 1 : -1));
    // The dump's format is chosen by now. GETACK suppresses the reply, which would end the link.
    if (isValkey) this.#send("REPLCONF", "version", STREAM_VERSION, "GETACK", "*");
    const [, replid = "", offset] = line.split(" ");
    if (/^\+FULLRESYNC \w{40} \d+$/.test(line)) return { isFull: true, replid, offset: Number(offset) };
    if (from && /^\+CONTINUE \w{40}$/.test(line)) return { isFull: false, replid, offset: from.offset };
    throw this.#unexpected(line);
  }

  /** It begins either with `$length`, or with `$EOF:mark`, and then ends with that mark. */
  async *dump(): AsyncGenerator<Buffer> {
    const line = await this.#reply("to send a dump");
    if (/^\$EOF:.{40}$/.test(line)) yield* this.#bytesUntil(Buffer.from(line.slice(5), "latin1"));
    else if (/^\$\d+$/.test(line)) yield* this.#bytes(Number(line.slice(1)));
    else throw this.#unexpected(line);
  }

  /** The next bytes of the stream of commands. */
  async read(): Promise<Buffer> {
    const waitMs = this.#nextReadAt - performance.now();
    if (waitMs > 0) await pause(waitMs);
    const bytes = await this.#reader.read();
    if (bytes.length < FEW_BYTES) this.#nextReadAt = performance.now() + GATHER_MS;
    return bytes;
  }

  /** Reports the offset that WAIT may count on, and keeps repeating it. Not before the dump has ended. */
  acknowledge(offset: number): void {
    this.#acknowledged = offset;
    this.#ackTimer ??= setInterval(() => this.acknowledge(this.#acknowledged), ACK_INTERVAL_MS);
    if (!this.#socket.writableNeedDrain) this.#send("REPLCONF", "ACK", String(offset));
  }

  [Symbol.dispose](): void {
    clearInterval(this.#ackTimer);
    this.#socket.destroy();
  }

  async *#bytes(count: number): AsyncGenerator<Buffer> {
    for (let left = count; left > 0;) {
      const chunk = await this.#reader.read();
      this.#reader.unread(chunk.subarray(left));
      yield chunk.subarray(0, left);
      left -= chunk.length;
    }
  }

  /** The primary sends nothing after the mark until it gets an ACK, so the mark can only be at the end of a chunk. */
  async *#bytesUntil(mark: Buffer): AsyncGenerator<Buffer> {
    for (let tail: Buffer = EMPTY; !tail.equals(mark);) {
      const bytes = Buffer.concat([tail, await this.#reader.read()]);
      tail = bytes.subarray(-mark.length);
      yield bytes.subarray(0, bytes.length - tail.length);
    }
  }

  #send(...words: readonly string[]): void {
    this.#socket.write(encodeRequest(words));
  }

  /** One at a time: PSYNC is refused while an earlier reply is unsent. */
  #call(...words: readonly string[]): Promise<string> {
    this.#send(...words);
    return this.#reply(String(words[0]));
  }

  async #reply(request: string): Promise<string> {
    let line = "";
    // Redis sends blank lines while it prepares the dump.
    while (line === "") line = await this.#reader.readLine();
    if (line.startsWith("-")) throw refusedBy(this.#node, request, line.slice(1));
    return line;
  }

  #unexpected(line: string): KvStoreError {
    const shown = JSON.stringify(line.slice(0, 80));
    return new KvStoreError("protocol", `${addressOf(this.#node)} does not replicate as Redis does: it sent ${shown}.`);
  }
}
