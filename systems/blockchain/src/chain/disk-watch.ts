/**
 * Watches the free disk space, and stops block writes while the disk is full.
 *
 * After a failed write, the database refuses all others until it is reopened. So free space is checked before it can
 * run out. If a write fails nonetheless, the database is reopened as soon as there is room. Reads work until then.
 */
import type { Logger } from "@coracle/pod";
import { type BlockchainError, messageOf } from "../errors.ts";
import { asDatabaseError, ChainDamageError, diskFullError } from "./errors.ts";
import type { ChainClock } from "./options.ts";
import type { Database } from "./store/database.ts";
import type { ChainState } from "./types.ts";

const RETRY_MS = 2_000;
/** Free space is checked again after this many bytes of writes. */
const CHECK_EVERY_BYTES = 4 * 2 ** 20;

export interface DiskWatchOptions {
  readonly database: Database;
  readonly clock: ChainClock;
  readonly reserveBytes: number;
  readonly onChange: (state: ChainState) => void;
  /** Called when there is room again. */
  readonly onRoom: () => void;
}

export class DiskWatch {
  readonly #options: DiskWatchOptions;
  #state: ChainState = { kind: "running" };
  /** Infinity forces a check at the next write. */
  #bytesSinceCheck = Number.POSITIVE_INFINITY;
  #mustReopen = false;
  #cancel: (() => void) | undefined;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
  }

  get state(): ChainState {
    return this.#state;
  }

  /** Whether this many bytes may be written now. */
  async hasRoom(bytes: number): Promise<boolean> {
    if (this.#state.kind !== "running") return false;
    this.#bytesSinceCheck += bytes;
    if (this.#bytesSinceCheck < CHECK_EVERY_BYTES) return true;
    const { database, reserveBytes } = this.#options;
    if ((await database.freeBytes()) < reserveBytes + bytes) {
      this.#markFull(messageOf(diskFullError(database.dir)));
      return false;
    }
    this.#bytesSinceCheck = 0;
    return true;
  }

  /** Records that a read or write failed, which changes the state. Returns the error in words for the user. */
  failed(error: unknown): BlockchainError {
    const known = asDatabaseError(error, this.#options.database.dir);
    if (known instanceof ChainDamageError) this.#options.database.reportDamage(known.problem);
    if (known.code === "disk-full") {
      this.#mustReopen = true;
      this.#markFull(known.message);
    } else if (this.#state.kind !== "closed") this.#setState({ kind: "failed", message: known.message });
    return known;
  }

  close(): void {
    this.#cancel?.();
    this.#setState({ kind: "closed" });
  }

  #markFull(message: string): void {
    if (this.#state.kind === "running") this.#setState({ kind: "disk-full", message });
    this.#cancel?.();
    this.#cancel = this.#options.clock.after(RETRY_MS, () => void this.#retry());
  }

  async #retry(): Promise<void> {
    if (this.#state.kind !== "disk-full") return;
    const { database, reserveBytes, onRoom } = this.#options;
    const { message } = this.#state;
    try {
      if ((await database.freeBytes()) < reserveBytes + CHECK_EVERY_BYTES) return this.#markFull(message);
      if (this.#mustReopen) await database.reopen();
    } catch {
      // The disk filled up again before the database was open.
      return this.#markFull(message);
    }
    this.#mustReopen = false;
    this.#bytesSinceCheck = Number.POSITIVE_INFINITY;
    this.#setState({ kind: "running" });
    onRoom();
  }

  #setState(state: ChainState): void {
    if (this.#state.kind === state.kind) return;
    this.#state = state;
    this.#options.onChange(state);
  }
}

export function logState(logger: Logger, state: ChainState): void {
  if (state.kind === "disk-full") logger.error("no free space for blocks", { problem: state.message });
  if (state.kind === "failed") logger.error("the chain database failed", { problem: state.message });
  if (state.kind === "running") logger.info("there is free space for blocks again");
}
