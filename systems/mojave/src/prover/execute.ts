/** A prover's work: stateless execution of a batch of blocks from its witness. */
import { type Bytes, decodeWitness, executeWitness, ForkSchedule, type GenesisConfig, hashHeader } from "@coracle/evm";
import type { Batch } from "../batch/batch.ts";

export interface Execution {
  readonly number: bigint;
  readonly witness: Bytes;
  /** The configuration of the prover's own network. Whoever sends a batch must not choose the rules. */
  readonly config: GenesisConfig;
}

/**
 * Executes blocks using nothing but their witness, and returns the resulting batch. This can't check whether coins that
 * enter the rollup have really arrived on Bitcoin.
 *
 * Throws `EvmError` if a block breaks a rule or if the witness is incomplete.
 */
export function executeBatch({ number, witness, config }: Execution): Batch {
  const { parent, last } = executeWitness(decodeWitness(witness), { forks: ForkSchedule.from(config) });
  return {
    number,
    first: parent.number + 1n,
    last: last.number,
    parentHash: hashHeader(parent),
    hash: hashHeader(last),
    stateRoot: last.stateRoot,
  };
}
