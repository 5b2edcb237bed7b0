/** The `mezo_*` methods that only read the chain: withdrawals and rules. The RPC thread imports this by its URL. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { compiledUrl } from "@coracle/base/threads";
import { type Backend, type ChainReader, type CustomMethods, invalidParameters, toHex, toQuantity } from "@coracle/evm";
import { MezoError } from "../errors.ts";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import { bridgeStateAt } from "./minting.ts";
import { rulesReport } from "./rule-signals.ts";

/** The value for `reads` of `backendSource`. */
export const bridgeReads = { module: compiledUrl("./bridge-reads.js", import.meta.url).href };

export const QUANTITY = /^0x[0-9a-f]{1,32}$/i;
const MAX_WITHDRAWALS = 1000;
const SLICE_LENGTH = 100;

/** Reads a number that is at least 1. Returns `otherwise` if it is missing. */
function numberOf(value: unknown, otherwise: bigint): bigint {
  if (value === undefined || value === null) return otherwise;
  const number = typeof value === "string" && QUANTITY.test(value) ? BigInt(value) : 0n;
  if (number > 0n) return number;
  throw invalidParameters("withdrawals have numbers from 0x1 on");
}

/** Reads in slices, so that other clients are answered meanwhile. A block in between can only add withdrawals. */
async function withdrawalsOf(chain: ChainReader, first: bigint, end: bigint): Promise<readonly Withdrawal[]> {
  const found: Withdrawal[] = [];
  for (; ; await nextTurn()) {
    const state = chain.state(chain.heads().latest);
    if (!state) throw new MezoError("missing", "the state of the newest block is not available");
    const last = found.at(-1);
    const slice = bridgeStateAt(state).withdrawals(last ? last.sequence + 1n : first, end, SLICE_LENGTH);
    found.push(...slice);
    if (slice.length < SLICE_LENGTH || found.length >= MAX_WITHDRAWALS) return found;
  }
}

export const createMethods = ({ chain }: Pick<Backend, "chain">): CustomMethods => ({
  /**
   * Returns the withdrawals from the first number to before the second, at most 1,000. mezod provides them over gRPC to
   * those who sign payouts.
   */
  async mezo_assetsUnlockedEvents([start, end]) {
    const withdrawals = await withdrawalsOf(chain, numberOf(start, 1n), numberOf(end, 2n ** 127n));
    return withdrawals.map(({ sequence, recipient, amount }) => ({
      unlockSequence: toQuantity(sequence),
      recipient: toHex(recipient),
      amount: toQuantity(amount),
    }));
  },
  mezo_rules: () => rulesReport(chain),
});
