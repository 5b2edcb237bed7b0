/** Sends and installs snapshots between members, on streams separate from the protocol's messages. */
import type { WireEndpoint } from "@coracle/wire";
import { LeaseLogError } from "../errors.ts";
import type { Position } from "../types.ts";
import type { Settings } from "./settings.ts";
import type { Storage } from "./storage.ts";

/** The header of a snapshot's stream. The receiver decides by it whether to install the snapshot. */
interface SnapshotOffer {
  readonly epoch: number;
  readonly at: Position;
  /** About how many bytes the state takes on disk; 0 if the state machine doesn't tell, as in earlier versions. */
  readonly sizeBytes: number;
}

const ORIGIN: Position = { epoch: 0, index: 0 };

export interface SnapshotHooks {
  /** Keeps the log after the current state, until the returned function is called. */
  pin(): () => void;
  /**
   * Asks the core whether a snapshot of this epoch is wanted. When this resolves with true, the disk has been marked
   * incomplete.
   */
  isWanted(from: string, epoch: number): Promise<boolean>;
  /** Runs `install`, which replaces the state, while no flush is under way. */
  hold(install: () => Promise<void>): Promise<void>;
  installed(at: Position): void;
}

export class SnapshotExchange {
  readonly #settings: Settings;
  readonly #storage: Storage;
  readonly #hooks: SnapshotHooks;
  readonly #abort = new AbortController();
  #installing: Promise<void> = Promise.resolve();
  /** Why each replica last refused a snapshot, so that a repeated reason is warned of only once. */
  readonly #problems = new Map<string, string>();
  #isTooLarge = false;

  constructor(settings: Settings, storage: Storage, hooks: SnapshotHooks) {
    this.#settings = settings;
    this.#storage = storage;
    this.#hooks = hooks;
  }

  /** Resolves with whether the replica installed the snapshot. Never rejects. */
  async send(endpoint: WireEndpoint, to: string, epoch: number): Promise<boolean> {
    const { stateMachine, clock, logger, metrics } = this.#settings;
    const startedAt = clock.now();
    const unpin = this.#hooks.pin();
    try {
      const { at, chunks, sizeBytes } = await stateMachine.snapshot();
      const counter = { bytes: 0 };
      await endpoint.stream(
        to,
        Buffer.from(JSON.stringify({ epoch, at, sizeBytes })),
        countingBytes(chunks, counter),
        this.#abort.signal,
      );
      metrics.snapshotSent?.(to, at, counter.bytes, clock.now() - startedAt);
      logger.info({ to, at, sizeBytes: counter.bytes }, "sent a snapshot");
      this.#problems.delete(to);
      return true;
    } catch (error) {
      const isRepeated = this.#problems.get(to) === String(error);
      this.#problems.set(to, String(error));
      logger[isRepeated ? "debug" : "warn"](
        { to, error: String(error) },
        "a snapshot was not taken; it is offered again",
      );
      return false;
    } finally {
      unpin();
    }
  }

  /** Receives and installs a peer's snapshot. Throws if it is not wanted or fails, and the peer is told. */
  async take(from: string, header: Buffer, chunks: AsyncIterable<Buffer>): Promise<void> {
    const offer = readOffer(header);
    this.#checkRoom(offer);
    if (this.#abort.signal.aborted || !(await this.#hooks.isWanted(from, offer.epoch))) {
      throw new LeaseLogError("failed", "not wanted now");
    }
    const installing = this.#hooks.hold(() => this.#install(from, offer, chunks));
    this.#installing = installing.catch(() => {});
    await installing;
  }

  /**
   * Refuses a snapshot that can't fit. The data here is kept and can be read until there is room for a copy in its
   * place.
   */
  #checkRoom({ sizeBytes }: SnapshotOffer): void {
    const { hasRoomFor, logger, dir } = this.#settings;
    const wasTooLarge = this.#isTooLarge;
    this.#isTooLarge = !hasRoomFor(sizeBytes);
    if (!this.#isTooLarge) return;
    const message = `the disk that holds ${dir} is too small for the primary's data`;
    if (!wasTooLarge)
      logger.error({ sizeBytes }, `${message}: enlarge it, or remove data; this replica copies it once it fits`);
    throw new LeaseLogError("disk-full", message);
  }

  /**
   * Replaces state and log. The log is emptied first, to make room. The disk was marked incomplete before, so a crash
   * at any point leaves a replica that copies again, never a partial state that counts as complete. If this fails, the
   * log begins at whatever the state is.
   */
  async #install(from: string, { at }: SnapshotOffer, chunks: AsyncIterable<Buffer>): Promise<void> {
    const { stateMachine, clock, logger, metrics } = this.#settings;
    const startedAt = clock.now();
    const counter = { bytes: 0 };
    try {
      await this.#storage.reset(ORIGIN);
      await stateMachine.restore(at, countingBytes(chunks, counter));
    } finally {
      const applied = stateMachine.applied();
      await this.#storage.reset(applied);
      this.#hooks.installed(applied);
    }
    metrics.snapshotInstalled?.(from, at, counter.bytes, clock.now() - startedAt);
    logger.info({ from, at, sizeBytes: counter.bytes }, "took a snapshot");
  }

  /**
   * Aborts the snapshots that are being sent, and waits for the one that is being installed. `closeStreams` must close
   * its stream.
   */
  async stop(closeStreams: () => Promise<void>): Promise<void> {
    this.#abort.abort(new LeaseLogError("closed", "the log was stopped"));
    await closeStreams();
    await this.#installing;
  }
}

/** Throws LeaseLogError `failed` on a malformed header. */
function readOffer(header: Buffer): SnapshotOffer {
  try {
    const { epoch, at, sizeBytes = 0 } = JSON.parse(header.toString("utf8")) as SnapshotOffer;
    if ([epoch, at.epoch, at.index, sizeBytes].every(Number.isInteger)) return { epoch, at, sizeBytes };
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
