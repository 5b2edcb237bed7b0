/**
 * Copies of the chain's state at earlier heights, one file each. A proof needs the state before its batch. If that is no
 * longer kept, it is rebuilt by executing blocks: from the genesis on, or from a checkpoint once blocks are pruned. So no
 * block after the newest checkpoint of a proven height is ever deleted.
 */
import { closeSync, mkdirSync, openSync, readdirSync, readSync, rmSync } from "node:fs";
import { open, rename } from "node:fs/promises";
import { join } from "node:path";
import { syncPath } from "@coracle/base/files";
import { type Bytes, writeCopy } from "@coracle/evm";
import type { NamedValue } from "./records.ts";

/** In a snapshot, checkpoints travel in pieces among the records, as `checkpoint/HEIGHT`. */
const PREFIX = "checkpoint/";
const PIECE_BYTES = 1 << 20;

export const isCheckpoint = ([name]: NamedValue): boolean => name.startsWith(PREFIX);

export class Checkpoints {
  readonly #dir: string;
  readonly #chainDir: string;
  /** Lowest first. */
  #heights: readonly bigint[];

  /** The folder is beside the chain's. */
  constructor(chainDir: string) {
    this.#chainDir = chainDir;
    this.#dir = join(chainDir, "..", "checkpoints");
    mkdirSync(this.#dir, { recursive: true, mode: 0o700 });
    const names = readdirSync(this.#dir).filter((name) => /^\d+$/.test(name));
    this.#heights = names.map(BigInt).sort((a, b) => Number(a - b));
  }

  get newest(): bigint | undefined {
    return this.#heights.at(-1);
  }

  /** The height of the newest checkpoint that is not above this one. */
  upTo(height: bigint): bigint | undefined {
    return this.#heights.findLast((each) => each <= height);
  }

  fileOf(height: bigint): string {
    return join(this.#dir, String(height));
  }

  /** Copies the chain's newest state, on another thread. */
  async make(signal: AbortSignal): Promise<void> {
    const draft = join(this.#dir, "next");
    const heights = this.#heights;
    const { number } = await writeCopy({ dir: this.#chainDir, file: draft, blocks: 1 }, signal);
    // `#heights` was replaced meanwhile, as when a snapshot replaces the chain. The copy may be stale.
    if (heights !== this.#heights) return;
    await rename(draft, this.fileOf(number));
    await this.#register(number);
  }

  /** Deletes the checkpoints below this height; all of them if it is undefined. */
  forget(below?: bigint): void {
    const old = this.#heights.filter((height) => below === undefined || height < below);
    for (const height of old) rmSync(this.fileOf(height), { force: true });
    if (old.length > 0 || below === undefined) this.#heights = this.#heights.slice(old.length);
  }

  /** The checkpoints as they are now, for a snapshot. Call `close` afterwards. */
  copy(): { readonly pieces: Iterable<NamedValue>; close(): void } {
    const files = this.#heights.map((height) => ({ height, descriptor: openSync(this.fileOf(height), "r") }));
    function* pieces(): Generator<NamedValue> {
      for (const { height, descriptor } of files)
        for (let piece = readPiece(descriptor); piece.length > 0; piece = readPiece(descriptor))
          yield [PREFIX + height, piece];
    }
    return {
      pieces: pieces(),
      close: () => {
        for (const { descriptor } of files) closeSync(descriptor);
      },
    };
  }

  /** Adds the next piece of a snapshot. Call `forget` before the first. */
  async appendPiece([name, piece]: NamedValue): Promise<void> {
    const height = BigInt(name.slice(PREFIX.length));
    const file = await open(this.fileOf(height), "a", 0o600);
    try {
      await file.writeFile(piece);
      await file.datasync();
    } finally {
      await file.close();
    }
    await this.#register(height);
  }

  /** Syncs the folder before it lists the checkpoint, because blocks are pruned up to a listed one. */
  async #register(height: bigint): Promise<void> {
    if (this.#heights.includes(height)) return;
    await syncPath(this.#dir);
    this.#heights = [...this.#heights, height];
  }
}

function readPiece(descriptor: number): Bytes {
  const piece = Buffer.allocUnsafe(PIECE_BYTES);
  return piece.subarray(0, readSync(descriptor, piece));
}
