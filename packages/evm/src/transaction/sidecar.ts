/** Decodes the sidecar of a blob transaction: its blobs, KZG commitments and proofs (EIP-4844). */
import { EvmError } from "../errors.ts";
import { asRlpBytes, asRlpList, type Rlp } from "../rlp/decode.ts";
import type { Bytes } from "../types.ts";
import type { BlobSidecar } from "./transaction.ts";

const BLOB_SIZE = 131_072;
/** The number of cells of an extended blob (EIP-7594). */
const CELLS_PER_BLOB = 128;

/**
 * Reads the sidecar from the items that follow the transaction in its network form. Throws `malformed` if commitments
 * or proofs do not match the number of blobs.
 */
export function readSidecar(items: readonly Rlp[]): BlobSidecar {
  const isVersioned = items.length === 5;
  if (!isVersioned && items.length !== 4)
    throw new EvmError("malformed", "A blob transaction's sidecar has another shape.");
  if (isVersioned && Buffer.compare(asRlpBytes(items[1]), Uint8Array.of(1)) !== 0)
    throw new EvmError("malformed", "Only sidecars of version 1 are known.");
  const [blobs, commitments, proofs] = items.slice(-3) as [Rlp, Rlp, Rlp];
  const sidecar: BlobSidecar = {
    version: isVersioned ? 1 : 0,
    blobs: readAll(blobs, BLOB_SIZE),
    commitments: readAll(commitments, 48),
    proofs: readAll(proofs, 48),
  };
  const count = sidecar.blobs.length;
  if (sidecar.commitments.length !== count || sidecar.proofs.length !== count * (isVersioned ? CELLS_PER_BLOB : 1))
    throw new EvmError("malformed", "A sidecar needs a commitment and its proofs for every blob.");
  return sidecar;
}

function readAll(item: Rlp, length: number): readonly Bytes[] {
  const all = asRlpList(item).map(asRlpBytes);
  if (all.some((bytes) => bytes.length !== length))
    throw new EvmError("malformed", `A sidecar has an entry that is not ${length} bytes long.`);
  return all;
}
