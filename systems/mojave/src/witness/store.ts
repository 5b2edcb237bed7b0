/**
 * Stores the execution witnesses of batches that have no proof yet, as files.
 *
 * A witness is created as soon as there is a batch, while the state before it is still available. It can then wait for
 * a prover as long as necessary. A later leader creates those that it lacks once a prover is there.
 */
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { createSerialQueue } from "@coracle/base/async";
import { freeBytesOn } from "@coracle/base/disk";
import { replaceFile } from "@coracle/base/files";
import { type Bytes, toHex } from "@coracle/evm";
import type { Batch } from "../batch/batch.ts";

export interface WitnessStoreOptions {
  /** A folder that contains nothing else. Created if it does not exist. */
  readonly dir: string;
  readonly make: WitnessMaker;
}

/**
 * Creates a witness. If the state before the batch is no longer stored, it must be rebuilt, which can take as long as
 * executing all blocks did. `mayRebuild` says whether that is allowed.
 */
export type WitnessMaker = (batch: Batch, signal: AbortSignal, mayRebuild: boolean) => Promise<Bytes>;

/**
 * Disk space to leave for the chain. Without room, a witness is not stored, but created again when a prover is there.
 */
const MIN_FREE_BYTES = 2 ** 31;

export class WitnessStore {
  readonly #options: WitnessStoreOptions;
  /** Witnesses are created one at a time. */
  readonly #serially = createSerialQueue();

  constructor(options: WitnessStoreOptions) {
    this.#options = options;
  }

  /** Returns the stored witness, or creates it. Rejects with the error of `make`. */
  of(batch: Batch, signal: AbortSignal, mayRebuild: boolean): Promise<Bytes> {
    return this.#serially(() => this.#find(batch, signal, mayRebuild));
  }

  /** Deletes the witness. The next call of `of` creates it again. */
  async forget(batch: Batch): Promise<void> {
    await rm(this.#fileOf(batch), { force: true });
  }

  /** Deletes all witnesses except those of these batches. */
  async keepOnly(batches: readonly Batch[]): Promise<void> {
    const kept = new Set(batches.map(nameOf));
    for (const name of await readdir(this.#options.dir).catch(() => []))
      if (!kept.has(name)) await rm(join(this.#options.dir, name), { force: true });
  }

  async #find(batch: Batch, signal: AbortSignal, mayRebuild: boolean): Promise<Bytes> {
    const { dir, make } = this.#options;
    const file = this.#fileOf(batch);
    const known = await readFile(file).catch(() => undefined);
    if (known) return known;
    const witness = await make(batch, signal, mayRebuild);
    await mkdir(dir, { recursive: true });
    if ((await freeBytesOn(dir)) - witness.length < MIN_FREE_BYTES) return witness;
    await replaceFile(file, witness);
    return witness;
  }

  #fileOf(batch: Batch): string {
    return join(this.#options.dir, nameOf(batch));
  }
}

const nameOf = ({ number, hash }: Batch): string => `${number}-${toHex(hash).slice(2, 18)}`;
