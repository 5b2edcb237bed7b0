/** Stateless execution: verifies blocks from their witness alone, without a state database. */
import { decodeBlock } from "../block/block.ts";
import { decodeHeader, type Header, hashHeader } from "../block/header.ts";
import { areEqual } from "../bytes/bytes.ts";
import { keccak256 } from "../crypto/keccak.ts";
import { EvmError } from "../errors.ts";
import { createMachine } from "../execute/create-machine.ts";
import { precompiles } from "../precompiles/precompiles.ts";
import { hexOf } from "../state/rows.ts";
import type { Bytes, Hash } from "../types.ts";
import { missingFromWitness, triesOf } from "./nodes.ts";
import { type RunOptions, runBlocks } from "./run.ts";
import type { Witness } from "./witness.ts";

export interface WitnessedBlocks {
  /** The parent of the first block. The caller must check that it is on the right chain. */
  readonly parent: Header;
  readonly last: Header;
}

/** `machine`: by default a new one with Ethereum's precompiles. */
export type ExecuteOptions = Omit<RunOptions, "machine"> & Partial<Pick<RunOptions, "machine">>;

/**
 * Executes blocks with nothing but their witness, and checks everything in their headers. If this returns, the blocks
 * are proven to lead from the parent's state to the last one's. Throws `malformed` if the witness is incomplete, and
 * `invalid-block` if a block breaks a rule. Call `loadFastCurves` first.
 */
export function executeWitness(
  { blocks, headers, nodes, codes }: Witness,
  { machine = createMachine({ precompiles }), ...options }: ExecuteOptions,
): WitnessedBlocks {
  const ancestors = requireLinked(headers.map(decodeHeader));
  const parent = ancestors.at(-1);
  if (!parent || blocks.length === 0) throw missingFromWitness("blocks, or the header before them");
  const codeByHash = new Map(codes.map((code) => [hexOf(keccak256(code)), code]));
  const preState = {
    parent,
    tries: triesOf(nodes, parent.stateRoot),
    code: (hash: Hash) => requireFound(codeByHash.get(hexOf(hash)), "the code of a contract"),
    hashAt: (number: bigint) => {
      const header = ancestors[ancestors.length - 1 - Number(parent.number - number)];
      return hashHeader(requireFound(header, `the header of block ${number}`));
    },
  };
  return { parent, last: runBlocks(preState, decodeLazily(blocks), { ...options, machine }) };
}

/** Decodes blocks one at a time, because they need more memory than their encoding. */
function* decodeLazily(blocks: readonly Bytes[]) {
  for (const block of blocks) yield decodeBlock(block);
}

function requireFound<T>(found: T | undefined, description: string): T {
  if (found === undefined) throw missingFromWitness(description);
  return found;
}

function requireLinked(headers: readonly Header[]): readonly Header[] {
  for (const [index, header] of headers.entries()) {
    const before = headers[index - 1];
    if (before && !areEqual(header.parentHash, hashHeader(before)))
      throw new EvmError("malformed", `Header ${header.number} in the witness does not follow the one before it.`);
  }
  return headers;
}
