/**
 * Sends snapshots between members. The leader first announces its newest one (an "offer"), and the follower answers
 * with the offset at which to resume. The rest follows as a stream. The stream's flow control limits the memory used on
 * both sides, and how long a heartbeat may have to wait.
 */
import { open, rm } from "node:fs/promises";
import { damageIn } from "@coracle/base/integrity";
import { whileReading } from "@coracle/base/readers";
import type { WireEndpoint } from "@coracle/wire";
import type { SnapshotMeta } from "../core/types.ts";
import { RaftError } from "../errors.ts";
import type { LogSink, RaftMetrics } from "../options.ts";
import type { SnapshotStore, StoredSnapshot } from "./snapshot-store.ts";

const READ_BYTES = 256 << 10;
const OFFER_TIMEOUT_MS = 10_000;

interface SnapshotOffer {
  readonly term: number;
  readonly name: string;
  readonly sizeBytes: number;
}

export interface ExchangeHooks {
  term(): number;
  /**
   * Called when a received snapshot is checked and durable at `path`. Resolves once the core has decided about it and
   * the decision is carried out.
   */
  received(from: string, term: number, meta: SnapshotMeta, path: string): Promise<void>;
  now(): number;
}

export class SnapshotExchange {
  readonly #store: SnapshotStore;
  readonly #hooks: ExchangeHooks;
  readonly #metrics: RaftMetrics;
  readonly #logger: LogSink;
  readonly #abort = new AbortController();
  #receiving: Promise<void> | undefined;

  constructor(store: SnapshotStore, hooks: ExchangeHooks, metrics: RaftMetrics, logger: LogSink) {
    this.#store = store;
    this.#hooks = hooks;
    this.#metrics = metrics;
    this.#logger = logger;
  }

  /** Sends the newest snapshot. Resolves with its index, or undefined if it was not installed. Never rejects. */
  async send(endpoint: WireEndpoint, to: string): Promise<number | undefined> {
    const snapshot = this.#store.newest;
    if (!snapshot) return undefined;
    const startedAt = this.#hooks.now();
    const { signal } = this.#abort;
    const offer: SnapshotOffer = { term: this.#hooks.term(), name: nameOf(snapshot), sizeBytes: snapshot.sizeBytes };
    const bytes = Buffer.from(JSON.stringify(offer));
    try {
      const answer = await endpoint.request(to, "snapshot-offer", bytes, { timeoutMs: OFFER_TIMEOUT_MS, signal });
      const offset = Math.min(answer.readUIntBE(0, 6), snapshot.sizeBytes);
      await whileReading({ owner: `a snapshot for ${to}` }, readFrom(snapshot.path, offset), (chunks, deadline) =>
        endpoint.stream(to, bytes, chunks, AbortSignal.any([signal, deadline])),
      );
      const sizeBytes = snapshot.sizeBytes - offset;
      this.#metrics.snapshotSent?.(to, sizeBytes, this.#hooks.now() - startedAt);
      this.#logger.info({ to, index: snapshot.meta.index, sizeBytes }, "sent a snapshot");
      return snapshot.meta.index;
    } catch (error) {
      this.#logger.warn({ to, error: String(error) }, "a snapshot was not sent");
      return undefined;
    }
  }

  /** Answers an offer with the number of bytes that are already here. */
  async answerOffer(payload: Uint8Array): Promise<Buffer> {
    const { name, sizeBytes } = this.#readOffer(payload);
    const part = await this.#store.incoming(name, sizeBytes);
    const answer = Buffer.alloc(6);
    answer.writeUIntBE(part.sizeBytes, 0, 6);
    return answer;
  }

  /** Receives the rest of the offered snapshot. */
  async receive(from: string, header: Buffer, chunks: AsyncIterable<Buffer>): Promise<void> {
    const offer = this.#readOffer(header);
    const receiving = this.#storeAndInstall(from, offer, chunks);
    this.#receiving = receiving.catch(() => {});
    try {
      await receiving;
    } finally {
      this.#receiving = undefined;
    }
  }

  async #storeAndInstall(
    from: string,
    { term, name, sizeBytes }: SnapshotOffer,
    chunks: AsyncIterable<Buffer>,
  ): Promise<void> {
    const startedAt = this.#hooks.now();
    const part = await this.#store.incoming(name, sizeBytes);
    const received = await this.#store.receive(part.path, chunks);
    this.#logger.debug({ from, received, sizeBytes }, "a snapshot came in");
    const meta = await this.#store.check(part.path).catch((error: unknown) => {
      // The sender shows this message, in which the name of this member's file would point at the wrong disk.
      const damage = damageIn(error);
      throw damage ? new RaftError("failed", `the snapshot arrived damaged: ${damage.problem}`) : error;
    });
    await this.#hooks.received(from, term, meta, part.path);
    // The file is still there if the snapshot was not needed.
    await rm(part.path, { force: true });
    this.#metrics.snapshotReceived?.(from, sizeBytes, this.#hooks.now() - startedAt);
  }

  #readOffer(payload: Uint8Array): SnapshotOffer {
    if (this.#receiving) throw new RaftError("busy", "another snapshot is being received");
    try {
      const { term, name, sizeBytes } = JSON.parse(Buffer.from(payload).toString("utf8")) as Record<string, unknown>;
      if (isCount(term) && isCount(sizeBytes) && typeof name === "string" && NAME.test(name))
        return { term, name, sizeBytes };
    } catch {
      // Malformed: throws below.
    }
    throw new RaftError("invalid", "a malformed offer of a snapshot");
  }

  /** Aborts outgoing snapshots, and waits for the incoming one, whose stream `closeStreams` must close. */
  async stop(closeStreams: () => Promise<void>): Promise<void> {
    this.#abort.abort(new RaftError("stopped", "this member was stopped"));
    await closeStreams();
    await this.#receiving;
  }
}

/** The receiver uses the name as part of a file name, so no other characters are allowed. */
const NAME = /^[0-9a-z-]{1,80}$/;
const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
const nameOf = ({ meta, sizeBytes, fingerprint }: StoredSnapshot): string =>
  `${meta.index}-${meta.term}-${sizeBytes}-${fingerprint}`;

async function* readFrom(path: string, offset: number): AsyncIterable<Uint8Array> {
  const file = await open(path, "r");
  try {
    for (let at = offset; ;) {
      const bytes = Buffer.allocUnsafe(READ_BYTES);
      const { bytesRead } = await file.read(bytes, 0, READ_BYTES, at);
      if (bytesRead === 0) return;
      at += bytesRead;
      yield bytes.subarray(0, bytesRead);
    }
  } finally {
    await file.close();
  }
}
