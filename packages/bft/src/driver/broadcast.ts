/**
 * Batches the application's broadcasts, because a request and its answer cost far more than most of these messages. In
 * a batch, each item is preceded by its length in four bytes.
 */
import { setImmediate as turn } from "node:timers/promises";
import { WireError } from "@coracle/wire";

/** The maximum size of a batch. Longer items are dropped. */
export const MAX_BROADCAST_BYTES = 1 << 20;
/**
 * The number of items to handle per event loop turn. An application may need a tenth of a millisecond per item, and
 * votes must not wait long.
 */
const ITEMS_PER_TURN = 32;
const LENGTH_BYTES = 4;

export class BroadcastBatcher {
  readonly #send: (batch: Uint8Array) => void;
  #items: Uint8Array[] = [];
  #bytes = 0;

  constructor(send: (batch: Uint8Array) => void) {
    this.#send = send;
  }

  /** Sends the item together with all others that are added in this turn of the event loop. */
  add(item: Uint8Array): void {
    const size = LENGTH_BYTES + item.length;
    if (size > MAX_BROADCAST_BYTES) return;
    if (this.#bytes + size > MAX_BROADCAST_BYTES) this.#flush();
    this.#bytes += size;
    if (this.#items.push(item) === 1) setImmediate(() => this.#flush());
  }

  #flush(): void {
    if (this.#items.length === 0) return;
    const batch = encodeBatch(this.#items);
    this.#items = [];
    this.#bytes = 0;
    this.#send(batch);
  }
}

export const encodeBatch = (items: readonly Uint8Array[]): Uint8Array =>
  Buffer.concat(
    items.flatMap((item) => {
      const length = Buffer.alloc(LENGTH_BYTES);
      length.writeUInt32BE(item.length);
      return [length, item];
    }),
  );

/** Throws if the batch is corrupt. Items before the corrupt part have been delivered by then. */
export async function decodeBatch(batch: Uint8Array, onItem: (item: Uint8Array) => void): Promise<void> {
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length);
  let count = 0;
  for (let at = 0; at < batch.length;) {
    const start = at + LENGTH_BYTES;
    const end = start <= batch.length ? start + view.getUint32(at) : Number.POSITIVE_INFINITY;
    if (batch.length > MAX_BROADCAST_BYTES || end > batch.length) throw new WireError("protocol", "a malformed bundle");
    // Copy the item, so that keeping it does not keep the whole batch in memory.
    onItem(new Uint8Array(batch.subarray(start, end)));
    at = end;
    if (++count % ITEMS_PER_TURN === 0) await turn();
  }
}
