/**
 * Encodes and hashes the nodes of a Merkle-Patricia trie, in WebAssembly. The result is a node's reference, which its
 * parent contains: the node's hash, or the node itself if it is shorter than 32 bytes.
 */
import { EvmError } from "../errors.ts";
import type { Bytes } from "../types.ts";
import { instantiateModule } from "../wasm/module.ts";
import { type Branch, StoredNode } from "./subtree.ts";

/** The exports of `assembly/nodes.ts`, which documents them. */
interface Nodes
  extends Readonly<Record<`${"key" | "value" | "children" | "row" | "others" | "references"}At`, WasmGlobal>> {
  readonly memory: { readonly buffer: ArrayBuffer };
  leaf(to: number, depth: number, size: number): void;
  branch(to: number, pathLength: number): number;
}
interface WasmGlobal {
  readonly value: number;
}

const { memory, leaf, branch, ...globals } = instantiateModule("nodes.wasm") as Nodes;
const wasmMemory = Buffer.from(memory.buffer);
const keyAt = globals.keyAt.value;
const valueAt = globals.valueAt.value;
const rowAt = globals.rowAt.value;
const othersAt = globals.othersAt.value;
const childPointers = new Uint32Array(memory.buffer, globals.childrenAt.value, 16);

/** The start of the scratch area for references. Each must stay there until its parent branch is hashed. */
export const firstReference = globals.referencesAt.value;
/** The size of the longest reference: a hash and a leaf's key. */
export const REFERENCE_BYTES = 65;

/** The longest values are those of accounts, with about 110 bytes. */
const MAX_VALUE_BYTES = 128;

/** Writes a leaf's reference to `to`. Throws `malformed` if the value is longer than any account or slot. */
export function hashLeaf(to: number, key: string, depth: number, value: Bytes): StoredNode {
  if (value.length > MAX_VALUE_BYTES)
    throw new EvmError(
      "malformed",
      `A state has no values of ${value.length} bytes, only of up to ${MAX_VALUE_BYTES}.`,
    );
  wasmMemory.write(key, keyAt, "hex");
  wasmMemory.set(value, valueAt);
  leaf(to, depth, value.length);
  return new StoredNode(wasmMemory, to, true);
}

/** Writes a branch's reference to `to`. Its children must be hashed already. Also returns its row (subtree.ts). */
export function hashBranch(to: number, { path, children: childNodes }: Branch): { node: StoredNode; row: Bytes } {
  let copiedRow: Buffer | undefined;
  let copiedRowAt = othersAt;
  let freeAt = othersAt;
  for (let digit = 0; digit < 16; digit++) {
    const child = childNodes[digit] as StoredNode | undefined;
    // An unchanged child still lies in the row that it was read from. Copy that row once for all its children.
    if (child && child.bytes !== wasmMemory && child.bytes !== copiedRow) {
      copiedRow = child.bytes;
      copiedRowAt = freeAt;
      wasmMemory.set(copiedRow, copiedRowAt);
      freeAt += copiedRow.length;
    }
    // The child's address, shifted left by one bit that says whether it is a leaf. 0 stands for no child.
    childPointers[digit] = child
      ? 2 * (child.at + (child.bytes === wasmMemory ? 0 : copiedRowAt)) + (child.isLeaf ? 1 : 0)
      : 0;
  }
  if (path) wasmMemory.write(path, rowAt + 1, "latin1");
  const size = branch(to, path.length);
  const row = Buffer.allocUnsafe(size);
  wasmMemory.copy(row, 0, rowAt, rowAt + size);
  return { node: new StoredNode(wasmMemory, to, false), row };
}
