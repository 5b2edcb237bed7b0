import type { Header } from "../../backend.ts";
import { callArguments } from "../call/arguments.ts";
import { blockOverrides, stateOverrides } from "../call/overrides.ts";
import { codes, invalidParameters, RpcError } from "../errors.ts";
import { boolean, list, record } from "../parameters.ts";

/** Geth's limits. */
const maxBlocks = 256;
const maxCallsOfBlock = 5_000;
const maxCalls = 10_000;
/** The default time between blocks, in seconds. */
const interval = 12n;

const blockCalls = record("simBlock", {
  blockOverrides,
  stateOverrides,
  calls: list(callArguments),
});

/** The parameter of `eth_simulateV1`. */
export const simulation = record("simOpts", {
  blockStateCalls: list(blockCalls),
  traceTransfers: boolean,
  validation: boolean,
  returnFullTransactions: boolean,
});
export type Simulation = ReturnType<(typeof simulation)["read"]>;
export type SimulatedBlock = ReturnType<(typeof blockCalls)["read"]>;

export interface PlannedBlock extends SimulatedBlock {
  readonly number: bigint;
  readonly timestamp: bigint;
}

/**
 * Determines each block's height and time, and fills gaps with empty blocks. Throws if heights or times do not
 * increase.
 */
export function planBlocks({ blockStateCalls: given = [] }: Simulation, base: Header): readonly PlannedBlock[] {
  requireBounds(given);
  const planned: PlannedBlock[] = [];
  let [number, timestamp] = [base.number, base.timestamp];
  for (const block of given) {
    const wanted = block.blockOverrides?.number ?? number + 1n;
    if (wanted <= number)
      throw new RpcError(codes.blockNumber, `block numbers must be in order: ${wanted} <= ${number}`);
    if (wanted - base.number > maxBlocks) throw tooMany("too many blocks");
    for (number++; number < wanted; number++) {
      timestamp += interval;
      planned.push({ number, timestamp });
    }
    const time = block.blockOverrides?.time ?? timestamp + interval;
    if (time <= timestamp)
      throw new RpcError(codes.blockTimestamp, `block timestamps must be in order: ${time} <= ${timestamp}`);
    timestamp = time;
    planned.push({ ...block, number, timestamp });
  }
  return planned;
}

function requireBounds(blocks: readonly SimulatedBlock[]): void {
  if (blocks.length === 0) throw invalidParameters("empty input");
  if (blocks.length > maxBlocks) throw tooMany("too many blocks");
  let total = 0;
  for (const { calls = [] } of blocks) {
    if (calls.length > maxCallsOfBlock) throw tooMany(`too many calls in block: ${calls.length} > ${maxCallsOfBlock}`);
    total += calls.length;
    if (total > maxCalls) throw tooMany(`too many calls: ${total} > ${maxCalls}`);
  }
}

const tooMany = (message: string) => new RpcError(codes.limitExceeded, message);
