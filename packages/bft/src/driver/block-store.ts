/**
 * @format mezo: The consensus log
 * A write-ahead log with a record for each decided block.
 * @since 0.3.0: a new block of up to 64 KiB is compressed with raw deflate, and prefixed with the byte 0xFF. Older
 * releases fail on the chain's `blocks/` before they open this log.
 */
import { join } from "node:path";
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { type Damage, damageIn, type Pace } from "@coracle/base/integrity";
import { type OpenWal, openWal } from "@coracle/wal";
import type { StoredBlock } from "../types.ts";
import { pack, unpack } from "./codec.ts";
import { JoiningNodes } from "./joining-nodes.ts";

/** How many of the last blocks are read to see whether a key has signed lately. */
const RECENT_BLOCKS = 100;
/** The first byte of a compressed record. Others begin with a length, which is never that large. */
const DEFLATED = 0xff;
/** A larger block is mostly payload, and compressing it would hold up consensus. */
const MAX_DEFLATED_BYTES = 64 << 10;

/** An empty block is mostly text that repeats keys and signatures, and shrinks to a quarter. */
function recordOf(stored: StoredBlock): Buffer {
  const packed = pack(stored);
  return packed.length > MAX_DEFLATED_BYTES ? packed : Buffer.concat([Buffer.of(DEFLATED), deflateRawSync(packed)]);
}

function blockIn({ buffer, byteOffset, length }: Uint8Array): StoredBlock {
  const record = Buffer.from(buffer, byteOffset, length);
  return unpack(record[0] === DEFLATED ? inflateRawSync(record.subarray(1)) : record) as StoredBlock;
}

export class BlockStore {
  readonly #wal: OpenWal;
  readonly #retained: number;
  /** The blocks that joining nodes still need are kept beyond `retained`. */
  readonly joiningNodes = new JoiningNodes();
  /** Called before a read rejects because of damage. */
  onDamage: ((damage: Damage) => void) | undefined;

  private constructor(wal: OpenWal, retained: number) {
    this.#wal = wal;
    this.#retained = retained;
  }

  /** `retained` is the minimum number of blocks to keep. Older ones are deleted in whole files. */
  static async open(dir: string, firstHeight: number, retained: number, segmentBytes?: number): Promise<BlockStore> {
    const wal = await openWal({ dir: join(dir, "blocks"), scansLazily: true, ...(segmentBytes && { segmentBytes }) });
    if (wal.lastIndex === 0 && firstHeight !== 1) await wal.reset(firstHeight);
    return new BlockStore(wal, retained);
  }

  get firstHeight(): number {
    return this.#wal.firstIndex;
  }

  /** Lower than `firstHeight` if the store is empty. */
  get lastHeight(): number {
    return this.#wal.lastIndex;
  }

  /** The block is durable when this resolves. */
  async append(stored: StoredBlock): Promise<void> {
    const height = await this.#wal.append([recordOf(stored)]);
    if (height - this.#wal.firstIndex > 2 * this.#retained)
      await this.#wal.dropBefore(this.joiningNodes.firstKept(height - this.#retained));
  }

  /** Makes this the first block of an empty store. */
  async begin(stored: StoredBlock): Promise<void> {
    await this.#wal.reset(stored.block.header.height);
    await this.append(stored);
  }

  /** Reads blocks from this height on: at least one, if there is any. `maxBytes` counts them as they are stored. */
  async read(height: number, maxBytes: number, maxBlocks?: number): Promise<readonly StoredBlock[]> {
    if (height < this.firstHeight || height > this.lastHeight) return [];
    const records = await this.#wal.read(height, maxBytes).catch((error: unknown) => {
      const damage = damageIn(error);
      if (damage) this.onDamage?.(damage);
      throw error;
    });
    return records.slice(0, maxBlocks).map(blockIn);
  }

  /** The last height that this key signed, or -1. Searches the last `depth` blocks, and at least `RECENT_BLOCKS`. */
  async lastSignedBy(publicKey: string, depth = 0): Promise<number> {
    const oldest = Math.max(this.firstHeight, this.lastHeight - Math.max(depth, RECENT_BLOCKS));
    for (let height = this.lastHeight; height >= oldest; height--) {
      const [stored] = await this.read(height, 0);
      for (const commit of [stored?.commit, stored?.block.lastCommit])
        if (commit?.signatures.some(({ validator }) => validator === publicKey)) return commit.height;
    }
    return -1;
  }

  scrub(pace: Pace): Promise<void> {
    return this.#wal.scrub(pace);
  }

  close(): Promise<void> {
    return this.#wal.close();
  }
}
