/**
 * Sends the primary's snapshot to a replica and installs it there, on a stream separate from the protocol's messages.
 * Installing overwrites the replica's data in place. So the replica first sets `isComplete: false` in its meta file,
 * which keeps it from becoming primary, even after a crash, until it has caught up again.
 */
import { whileReading } from "@coracle/base/readers";
import type { WireEndpoint } from "@coracle/wire";
import { LeaseLogError } from "../errors.ts";
import { callsOver } from "../integrity/peer-calls.ts";
import type { Position } from "../types.ts";
import { isNoSpace } from "./disk-full.ts";
import type { Settings } from "./settings.ts";
import type { Storage } from "./storage.ts";

/** The header of a snapshot's stream. The receiver decides by it whether to install the snapshot. */
interface SnapshotOffer {
  readonly epoch: number;
  readonly at: Position;
  /** About how many bytes the state takes on disk; 0 if the state machine doesn't tell, as in earlier versions. */
  readonly sizeBytes: number;
  /** About how many bytes will come; 0 if unknown. */
  readonly streamBytes: number;
}

const EMPTY_LOG_POSITION: Position = { epoch: 0, index: 0 };
/** A log of up to this size is replayed in a moment. */
const SHORT_LOG_BYTES = 1 << 20;
const FORMAT_TIMEOUT_MS = 10_000;

export interface SnapshotHooks {
  /** Keeps the log after the current state, until the returned function is called. */
  pin(): () => void;
  /** Asks the core whether to install the snapshot. Resolves with true once `isComplete: false` is durable. */
  prepareToInstall(from: string, epoch: number): Promise<boolean>;
  /** Runs `install`, which replaces the state, while no flush is under way. */
  withoutFlushes(install: () => Promise<void>): Promise<void>;
  installed(at: Position): void;
  /** Gets the errors of reading this member's state, which may be damage. */
  onReadError(error: unknown): void;
  /** Reports a permanent failure of the disk. */
  fail(error: LeaseLogError): void;
}

export class SnapshotExchange {
  readonly #settings: Settings;
  readonly #storage: Storage;
  readonly #hooks: SnapshotHooks;
  readonly #abort = new AbortController();
  #installing: Promise<void> = Promise.resolve();
  /** Why each replica last refused a snapshot, so that a repeated reason is warned of only once. */
  readonly #lastErrorByReplica = new Map<string, string>();
  #isTooLarge = false;

  constructor(settings: Settings, storage: Storage, hooks: SnapshotHooks) {
    this.#settings = settings;
    this.#storage = storage;
    this.#hooks = hooks;
  }

  /** A byte of the log costs more than a byte of a copy, since it is executed, and written twice. */
  get isCheaperThanLog(): boolean {
    const { stateMachine } = this.#settings;
    const stateBytes = stateMachine.prefersSnapshot ? 0 : (stateMachine.sizeBytes?.() ?? Infinity);
    return this.#storage.bytesAfter(0) > Math.max(SHORT_LOG_BYTES, stateBytes);
  }

  /** Resolves with whether the replica installed the snapshot. Never rejects. */
  async send(endpoint: WireEndpoint, to: string, epoch: number): Promise<boolean> {
    const { stateMachine, clock, logger, metrics, dir } = this.#settings;
    const startedAt = clock.now();
    const owner = `a snapshot for ${to}`;
    const files = { dir, sizeBytes: () => this.#storage.sizeBytes };
    const unpin = this.#hooks.pin();
    try {
      const format = stateMachine.snapshotFormat === undefined ? 0 : await this.#formatOf(endpoint, to);
      const { at, chunks, sizeBytes, streamBytes } = await stateMachine
        .snapshot(owner, format)
        .catch(this.#reportAndThrow);
      const counter = { bytes: 0 };
      await whileReading({ owner, files }, chunks, (watched, deadline) =>
        endpoint.stream(
          to,
          Buffer.from(JSON.stringify({ epoch, at, sizeBytes, streamBytes })),
          countingBytes(this.#reportingErrors(watched), counter),
          AbortSignal.any([this.#abort.signal, deadline]),
        ),
      );
      metrics.snapshotSent?.(to, at, counter.bytes, clock.now() - startedAt);
      logger.info({ to, at, sizeBytes: counter.bytes }, "sent a snapshot");
      this.#lastErrorByReplica.delete(to);
      return true;
    } catch (error) {
      const isRepeated = this.#lastErrorByReplica.get(to) === String(error);
      this.#lastErrorByReplica.set(to, String(error));
      logger[isRepeated ? "debug" : "warn"](
        { to, error: String(error) },
        "the replica did not install the snapshot; it will be sent again",
      );
      return false;
    } finally {
      unpin();
    }
  }

  /** Releases before 0.4.0 don't know the question. */
  async #formatOf(endpoint: WireEndpoint, replica: string): Promise<number> {
    const format = await callsOver(endpoint)(replica, "snapshot-format", undefined, FORMAT_TIMEOUT_MS);
    this.#abort.signal.throwIfAborted();
    return format ?? 0;
  }

  async *#reportingErrors(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    try {
      yield* chunks;
    } catch (error) {
      this.#reportAndThrow(error);
    }
  }

  readonly #reportAndThrow = (error: unknown): never => {
    this.#hooks.onReadError(error);
    throw error;
  };

  /** Receives and installs a peer's snapshot. Throws if it is not wanted or fails, and the peer is told. */
  async receive(from: string, header: Buffer, chunks: AsyncIterable<Buffer>): Promise<void> {
    const offer = readOffer(header);
    this.#checkRoom(offer);
    if (
      this.#abort.signal.aborted ||
      !(await this.#hooks.prepareToInstall(from, offer.epoch)) ||
      this.#abort.signal.aborted
    ) {
      throw new LeaseLogError("failed", "not wanted now");
    }
    const installing = this.#hooks.withoutFlushes(() => this.#install(from, offer, chunks));
    this.#installing = installing.catch(() => {});
    await installing;
  }

  /** Refuses a snapshot that can't fit, so that the data here stays readable until there is room to replace it. */
  #checkRoom({ sizeBytes }: SnapshotOffer): void {
    const { hasRoomFor, logger, dir } = this.#settings;
    const wasTooLarge = this.#isTooLarge;
    this.#isTooLarge = !hasRoomFor(sizeBytes);
    if (!this.#isTooLarge) return;
    this.#settings.guard?.makeRoom();
    const message = `the disk that holds ${dir} is too small for the primary's data`;
    if (!wasTooLarge)
      logger.error({ sizeBytes }, `${message}: enlarge it, or remove data; this replica copies it once it fits`);
    throw new LeaseLogError("disk-full", message);
  }

  /** Empties the log to make room, restores the state, and restarts the log where the state is, even on failure. */
  async #install(from: string, { at, streamBytes }: SnapshotOffer, chunks: AsyncIterable<Buffer>): Promise<void> {
    const { stateMachine, clock, logger, metrics } = this.#settings;
    const startedAt = clock.now();
    const counter = { bytes: 0, totalBytes: streamBytes };
    this.#settings.guard?.onCopy(counter);
    try {
      await this.#resetLog(EMPTY_LOG_POSITION);
      await stateMachine.restore(at, countingBytes(chunks, counter));
      counter.totalBytes = counter.bytes;
    } catch (error) {
      if (isNoSpace(error)) this.#settings.guard?.makeRoom();
      throw error;
    } finally {
      const applied = stateMachine.applied();
      await this.#resetLog(applied);
      this.#hooks.installed(applied);
    }
    metrics.snapshotInstalled?.(from, at, counter.bytes, clock.now() - startedAt);
    logger.info({ from, at, sizeBytes: counter.bytes }, "installed a snapshot");
  }

  async #resetLog(base: Position): Promise<void> {
    try {
      await this.#storage.reset(base);
    } catch (cause) {
      this.#hooks.fail(new LeaseLogError("failed", `the log can't be written: ${String(cause)}`, { cause }));
      throw cause;
    }
  }

  /** Aborts outgoing snapshots, and accepts no more. */
  halt(): void {
    this.#abort.abort(new LeaseLogError("closed", "the log was stopped"));
  }

  /** Aborts outgoing snapshots, and waits for the incoming one, whose stream `closeStreams` must close. */
  async stop(closeStreams: () => Promise<void>): Promise<void> {
    this.halt();
    await closeStreams();
    await this.#installing;
  }
}

/** Throws LeaseLogError `failed` on a malformed header. */
function readOffer(header: Buffer): SnapshotOffer {
  try {
    const { epoch, at, sizeBytes = 0, streamBytes = sizeBytes } = JSON.parse(header.toString("utf8")) as SnapshotOffer;
    if ([epoch, at.epoch, at.index, sizeBytes, streamBytes].every(Number.isInteger))
      return { epoch, at, sizeBytes, streamBytes };
  } catch {
    // Malformed: throws below.
  }
  throw new LeaseLogError("failed", "a malformed offer of a snapshot");
}

async function* countingBytes<T extends Uint8Array>(
  chunks: AsyncIterable<T>,
  counter: { bytes: number },
): AsyncIterable<T> {
  for await (const chunk of chunks) {
    counter.bytes += chunk.length;
    yield chunk;
  }
}
