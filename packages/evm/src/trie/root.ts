/** Computes the Merkle-Patricia root of a list, in WebAssembly. */
import type { Bytes, Hash } from "../types.ts";
import { instantiateModule } from "../wasm/module.ts";
import { EMPTY_ROOT } from "./node.ts";

/** The exports of `assembly/list.ts`. */
interface Lists {
  readonly memory: { readonly buffer: ArrayBuffer };
  inputBuffer(bytes: number): number;
  root(length: number): number;
}

/** Space before each item, where the module writes its leaf's RLP prefixes and path. */
const PREFIX_BYTES = 24;
/** An item's address and size. */
const ENTRY_BYTES = 8;

let lists: Lists | undefined;

/**
 * Returns the root of a list, as blocks have it for transactions, receipts and withdrawals. Each item's key is its
 * encoded index.
 */
export function trieRoot(items: readonly Bytes[]): Hash {
  if (items.length === 0) return EMPTY_ROOT;
  lists ??= instantiateModule("list.wasm") as Lists;
  let size = 0;
  for (const { length } of items) size += ENTRY_BYTES + PREFIX_BYTES + length;
  const start = lists.inputBuffer(size);
  const memory = new Uint8Array(lists.memory.buffer);
  const entries = new Uint32Array(lists.memory.buffer, start, 2 * items.length);
  let at = start + entries.byteLength;
  for (const [index, item] of items.entries()) {
    at += PREFIX_BYTES;
    memory.set(item, at);
    entries[2 * index] = at;
    entries[2 * index + 1] = item.length;
    at += item.length;
  }
  const root = lists.root(items.length);
  return memory.slice(root, root + 32);
}
