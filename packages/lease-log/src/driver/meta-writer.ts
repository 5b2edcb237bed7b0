import type { Meta } from "../core/types.ts";
import { LeaseLogError } from "../errors.ts";
import type { LogMetrics } from "../options.ts";

/**
 * Writes the meta file, one write after the other. Each state includes all earlier ones, so only the newest of the
 * waiting states is written.
 */
export class MetaWriter {
  readonly #write: (meta: Meta) => Promise<void>;
  readonly #metrics: Pick<LogMetrics, "inSyncChanged">;
  #newest: Meta;
  #currentWrite: Promise<void> = Promise.resolve();
  #queuedWrite: Promise<void> | undefined;

  constructor(meta: Meta, write: (meta: Meta) => Promise<void>, metrics: Pick<LogMetrics, "inSyncChanged">) {
    this.#newest = meta;
    this.#write = write;
    this.#metrics = metrics;
  }

  get newest(): Meta {
    return this.#newest;
  }

  /** Resolves once this state, or a newer one, is durable. */
  write(meta: Meta): Promise<void> {
    if (meta.inSync !== this.#newest.inSync) this.#metrics.inSyncChanged?.(meta.inSync?.members ?? []);
    this.#newest = meta;
    this.#queuedWrite ??= this.#currentWrite.then(() => this.#begin());
    return this.#queuedWrite;
  }

  /** Resolves once every state given so far is durable. */
  done(): Promise<void> {
    return this.#queuedWrite ?? this.#currentWrite;
  }

  #begin(): Promise<void> {
    this.#queuedWrite = undefined;
    this.#currentWrite = this.#write(this.#newest);
    return this.#currentWrite;
  }
}

export const writeFailure = (error: unknown): LeaseLogError =>
  error instanceof LeaseLogError
    ? error
    : new LeaseLogError("failed", `the meta file can't be written: ${String(error)}`, { cause: error });
