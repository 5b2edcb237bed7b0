/**
 * Copies of the chain's state at earlier heights, one file each. A proof needs the state before its batch. If that is no
 * longer kept, it is rebuilt by executing blocks: from the genesis on, or from a checkpoint once blocks are pruned. So no
 * block after the newest checkpoint of a proven height is ever deleted.
 *
 * @format mojave: `checkpoints/`
 * With `MIN_RETAIN_BLOCKS`, a sequencer keeps copies of earlier states here, and in its backups. `HEIGHT.check`
 * contains each copy's SHA-256.
 * @since 0.1.0: previews ignore the folder, and keep a piece of each copy as an unused record.
 * @since 0.2.0: `HEIGHT.check`, which older releases ignore.
 */

import { createHash } from "node:crypto";
import { closeSync, mkdirSync, openSync, readdirSync, readFileSync, readSync, rmSync } from "node:fs";
import { open, rename } from "node:fs/promises";
import { join } from "node:path";
import { replaceFileSync, syncPath } from "@coracle/base/files";
import { checkedJson, createPace, DamageError, type Pace, parseCheckedJson } from "@coracle/base/integrity";
import { type Bytes, writeCopy } from "@coracle/evm";
import { codeOf } from "../errors.ts";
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
    // A checksum without its file is listed too, so that the loss is noticed.
    const names = readdirSync(this.#dir).flatMap((name) => /^(\d+)(?:\.check)?$/.exec(name)?.[1] ?? []);
    this.#heights = [...new Set(names)].map(BigInt).sort((a, b) => Number(a - b));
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
    await this.#scrub(number, createPace(1, signal));
  }

  /** Deletes the checkpoints below this height; all of them if it is undefined. */
  forget(below?: bigint): void {
    const old = this.#heights.filter((height) => below === undefined || height < below);
    for (const height of old)
      for (const file of [this.#checkFileOf(height), this.fileOf(height)]) rmSync(file, { force: true });
    if (old.length > 0 || below === undefined) this.#heights = this.#heights.slice(old.length);
  }

  /** The checkpoints as they are now, for a snapshot. Call `close` afterwards. */
  copy(): { readonly pieces: Iterable<NamedValue>; close(): void } {
    const files = this.#heights.map((height) => ({ height, descriptor: this.#open(height) }));
    const piecesOf = this.#piecesOf.bind(this);
    function* pieces(): Generator<NamedValue> {
      for (const { height, descriptor } of files)
        for (const piece of piecesOf(height, descriptor)) yield [PREFIX + height, piece];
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
    rmSync(this.#checkFileOf(height), { force: true });
    const file = await open(this.fileOf(height), "a", 0o600);
    try {
      await file.writeFile(piece);
      await file.datasync();
    } finally {
      await file.close();
    }
    await this.#register(height);
  }

  /** Rejects with DamageError. A checkpoint that has no checksum gets one. */
  async scrub(pace: Pace): Promise<void> {
    for (const height of this.#heights) await this.#scrub(height, pace);
  }

  async #scrub(height: bigint, pace: Pace): Promise<void> {
    if (!this.#heights.includes(height)) return;
    const descriptor = this.#open(height);
    try {
      for (const _ of this.#piecesOf(height, descriptor)) await pace();
    } finally {
      closeSync(descriptor);
    }
  }

  #open(height: bigint): number {
    const file = this.fileOf(height);
    try {
      return openSync(file, "r");
    } catch (error) {
      throw codeOf(error) === "ENOENT" ? new DamageError({ file, problem: "it is gone" }) : error;
    }
  }

  /** Throws DamageError after the last piece if the checksum does not match. */
  *#piecesOf(height: bigint, descriptor: number): Generator<Bytes> {
    const [heights, checkFile] = [this.#heights, this.#checkFileOf(height)];
    const expected = checksumIn(checkFile);
    const hash = createHash("sha256");
    for (let piece = readPiece(descriptor); piece.length > 0; piece = readPiece(descriptor)) {
      hash.update(piece);
      yield piece;
    }
    const sha256 = hash.digest("hex");
    if (expected !== undefined && expected !== sha256)
      throw new DamageError({ file: this.fileOf(height), problem: "its checksum does not match" });
    const isStillListed = heights === this.#heights && heights.includes(height);
    if (expected === undefined && isStillListed) replaceFileSync(checkFile, [checkedJson({ sha256 })]);
  }

  #checkFileOf(height: bigint): string {
    return `${this.fileOf(height)}.check`;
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

/** Undefined if the file is lost or damaged, which says nothing about its checkpoint. */
function checksumIn(file: string): unknown {
  try {
    return parseCheckedJson(readFileSync(file, "utf8"), file).sha256;
  } catch {
    return undefined;
  }
}
