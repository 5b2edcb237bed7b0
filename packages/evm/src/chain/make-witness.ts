/** Creates the execution witness of a range of blocks: the trie nodes, code and headers that they read. */
import { type Block, encodeBlock } from "../block/block.ts";
import { encodeHeader, type Header } from "../block/header.ts";
import { EvmError } from "../errors.ts";
import { createMachine } from "../execute/create-machine.ts";
import { precompiles } from "../precompiles/precompiles.ts";
import type { StateStore } from "../state/store.ts";
import type { Bytes, Hash } from "../types.ts";
import { WitnessRecorder } from "../witness/record.ts";
import { type RunOptions, runBlocks } from "../witness/run.ts";
import type { Witness } from "../witness/witness.ts";
import type { StoredChain } from "./reader.ts";

/** The heights of the first and the last block. */
export interface BlockRange {
  readonly first: bigint;
  readonly last: bigint;
}

export interface WitnessSources {
  readonly chain: Pick<StoredChain, "hashAt" | "header" | "block">;
  readonly states: Pick<StateStore, "rows">;
}

/**
 * Executes blocks again and records what they read. Throws `unknown-state` if the state before them is no longer kept,
 * and `too-large` if the witness has more than `maxBytes` without its blocks.
 */
export function makeWitness(
  { chain, states }: WitnessSources,
  { first, last }: BlockRange,
  options: Omit<RunOptions, "machine"> & { readonly maxBytes: number },
): Witness {
  const hashAt = (number: bigint): Hash => requireFound(chain.hashAt(number), number);
  const headerAt = (number: bigint): Header => requireFound(chain.header(hashAt(number)), number);
  const parent = headerAt(first - 1n);
  const recorder = new WitnessRecorder(states.rows(parent.stateRoot), options.maxBytes);
  const blocks: Bytes[] = [];
  /** One at a time, because decoded blocks need several times the memory. */
  function* readBlocks(): Generator<Block> {
    for (let number = first; number <= last; number++) {
      const block = requireFound(chain.block(hashAt(number)), number);
      blocks.push(encodeBlock(block));
      yield block;
    }
  }
  let earliest = parent.number;
  const preState = {
    parent,
    tries: recorder,
    code: (hash: Hash) => recorder.code(hash),
    hashAt: (number: bigint) => {
      if (number < earliest) earliest = number;
      return hashAt(number);
    },
  };
  // Use a new machine, because a machine does not read code again that it has already seen. Don't translate: if a
  // contract runs out of gas, only the interpreter reads everything that any other machine might read.
  const machine = createMachine({ precompiles, translate: false });
  runBlocks(preState, readBlocks(), { ...options, machine }, "trusted");
  const headers: Header[] = [];
  for (let number = earliest; number <= parent.number; number++) headers.push(headerAt(number));
  return {
    blocks,
    headers: headers.map(encodeHeader),
    nodes: recorder.nodes,
    codes: recorder.codes,
  };
}

function requireFound<T>(found: T | undefined, number: bigint): T {
  if (found) return found;
  throw new EvmError("unknown-state", `Block ${number} is not here.`);
}
