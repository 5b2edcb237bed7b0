/**
 * The script with which commitments and forced transactions put data on Bitcoin. It requires a signature by a key.
 * After that, in a branch that never runs, it has the name of a protocol and the data in pieces of up to 520 bytes:
 *
 *     <key> OP_CHECKSIG OP_0 OP_IF <protocol> <piece> ... OP_ENDIF
 */
import type { Bytes } from "@coracle/evm";
import { Script } from "@scure/btc-signer";

const PIECE_BYTES = 520;

export function encodeEnvelope(key: Bytes, protocolId: Bytes, data: Bytes): Bytes {
  const pieces = Array.from({ length: Math.ceil(data.length / PIECE_BYTES) }, (_, index) =>
    data.subarray(index * PIECE_BYTES, (index + 1) * PIECE_BYTES),
  );
  return Script.encode([key, "CHECKSIG", 0, "IF", protocolId, ...pieces, "ENDIF"]);
}

/** Undefined unless the script is an envelope of this protocol, whatever it contains. The key is not checked. */
export function decodeEnvelope(script: Bytes, protocolId: Bytes): { key: unknown; data: Bytes } | undefined {
  if (Buffer.from(script).indexOf(protocolId) < 0) return undefined;
  const [key, check, zero, branch, id, ...pieces] = itemsOf(script);
  const isEnvelope = check === "CHECKSIG" && zero === 0 && branch === "IF" && pieces.pop() === "ENDIF";
  if (!isEnvelope || !isBytes(id) || !Buffer.from(id).equals(protocolId)) return undefined;
  return pieces.every(isBytes) ? { key, data: Buffer.concat(pieces) } : undefined;
}

export const isBytes = (item: unknown): item is Bytes => item instanceof Uint8Array;

function itemsOf(script: Bytes): readonly unknown[] {
  try {
    return Script.decode(script);
  } catch {
    return [];
  }
}
