/**
 * Bundles the messages between applications, because a request and its answer cost far more than most of these
 * messages. In a bundle, each item is preceded by its length in four bytes.
 */
import { setImmediate as turn } from "node:timers/promises";
import { WireError } from "@coracle/wire";

/** The maximum size of a bundle. Longer items are dropped. */
export const MAX_BROADCAST_BYTES = 1 << 20;
/**
 * The number of items to handle without a break. An application may need a tenth of a millisecond per item, and votes
 * must not wait long.
 */
const ITEMS_PER_TURN = 32;
const LENGTH_BYTES = 4;

export class BroadcastBatcher {
  readonly #send: (bundle: Uint8Array) => void;
  #items: Uint8Array[] = [];
  #bytes = 0;

  constructor(send: (bundle: Uint8Array) => void) {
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
    const bundle = encodeBatch(this.#items);
    this.#items = [];
    this.#bytes = 0;
    this.#send(bundle);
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

/** Throws if the bundle is corrupt. Items before the corrupt part have been delivered by then. */
export async function decodeBatch(bundle: Uint8Array, take: (item: Uint8Array) => void): Promise<void> {
  const view = new DataView(bundle.buffer, bundle.byteOffset, bundle.length);
  let count = 0;
  for (let at = 0; at < bundle.length; ) {
    const start = at + LENGTH_BYTES;
    const end = start <= bundle.length ? start + view.getUint32(at) : Number.POSITIVE_INFINITY;
    if (bundle.length > MAX_BROADCAST_BYTES || end > bundle.length)
      throw new WireError("protocol", "a malformed bundle");
    // Copy the item, so that keeping it does not keep the whole bundle in memory.
    take(new Uint8Array(bundle.subarray(start, end)));
    at = end;
    if (++count % ITEMS_PER_TURN === 0) await turn();
  }
}
