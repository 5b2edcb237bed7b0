/**
 * Finds transactions by the SHA-256 of their bytes, and blocks by their consensus hash. Only the thread of this RPC
 * writes to it.
 */
import { open, type RootDatabase } from "lmdb";

export interface TxPosition {
  readonly height: number;
  readonly index: number;
}

const LAST_HEIGHT_KEY = Buffer.from("last");
const POSITION_BYTES = 12;

export class BlockIndex {
  readonly #root: RootDatabase<Buffer, Buffer>;
  /** Where the last sweep ended. */
  #sweepCursor: Buffer | undefined;

  constructor(dir: string) {
    this.#root = open({ path: dir, encoding: "binary", keyEncoding: "binary" });
  }

  /** Height of the last block in the index; 0 if it is empty. */
  get last(): number {
    return this.#position(LAST_HEIGHT_KEY)?.height ?? 0;
  }

  /** Returns the position of a transaction. For a block, the index is 0. */
  find(hash: Uint8Array): TxPosition | undefined {
    return hash.length === 32 ? this.#position(Buffer.from(hash)) : undefined;
  }

  /**
   * Adds a block completely, or not at all if the process stops. That works because everything that is put in one turn
   * of the event loop becomes one transaction.
   */
  async add(height: number, blockHash: string, transactions: readonly string[]): Promise<void> {
    const put = (hash: string, index: number) =>
      this.#root.put(Buffer.from(hash, "hex"), encodePosition({ height, index }));
    put(blockHash, 0);
    for (const [index, hash] of transactions.entries()) put(hash, index);
    await this.#root.put(LAST_HEIGHT_KEY, encodePosition({ height, index: 0 }));
  }

  /** Scans the next entries, wrapping around at the end, and removes those below this height with the next `add`. */
  sweep(firstHeight: number, count: number): void {
    const entries = Array.from(
      this.#root.getRange({ ...(this.#sweepCursor && { start: this.#sweepCursor }), limit: count }),
    );
    const last = entries.length === count ? entries.at(-1) : undefined;
    this.#sweepCursor = last && Buffer.from(last.key);
    for (const { key, value } of entries)
      if (!LAST_HEIGHT_KEY.equals(key) && value.readBigUInt64BE(0) < firstHeight) void this.#root.remove(key);
  }

  close(): Promise<void> {
    return this.#root.close();
  }

  #position(key: Buffer): TxPosition | undefined {
    const found = this.#root.getBinary(key);
    return found && { height: Number(found.readBigUInt64BE(0)), index: found.readUInt32BE(8) };
  }
}

function encodePosition({ height, index }: TxPosition): Buffer {
  const bytes = Buffer.allocUnsafe(POSITION_BYTES);
  bytes.writeBigUInt64BE(BigInt(height));
  bytes.writeUInt32BE(index, 8);
  return bytes;
}
