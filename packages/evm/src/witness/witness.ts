import { EvmError } from "../errors.ts";
import { asRlpBytes, asRlpList, decodeRlp } from "../rlp/decode.ts";
import { encodeRlp } from "../rlp/encode.ts";
import type { Bytes } from "../types.ts";

/** An execution witness: all that is needed to execute some blocks statelessly, in Ethereum's encodings. */
export interface Witness {
  /** In order. */
  readonly blocks: readonly Bytes[];
  /**
   * The headers before these blocks: the first one's parent, and earlier ones as far back as contracts asked for
   * hashes.
   */
  readonly headers: readonly Bytes[];
  /** Nodes of the tries of accounts and slots. */
  readonly nodes: readonly Bytes[];
  /** The code of existing contracts that were executed or read. */
  readonly codes: readonly Bytes[];
}

export const encodeWitness = ({ blocks, headers, nodes, codes }: Witness): Bytes =>
  encodeRlp([blocks, headers, nodes, codes]);

/** Throws `malformed` if the format is wrong. Only executing the blocks shows whether the witness is complete. */
export function decodeWitness(bytes: Bytes): Witness {
  const parts = asRlpList(decodeRlp(bytes)).map((part) => asRlpList(part).map(asRlpBytes));
  const [blocks, headers, nodes, codes] = parts;
  if (!blocks || !headers || !nodes || !codes || parts.length !== 4)
    throw new EvmError("malformed", `A witness has four parts, not ${parts.length}.`);
  return { blocks, headers, nodes, codes };
}
