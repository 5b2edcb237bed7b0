/** The state of the bridge, for people. Any sequencer can report it. */
import { type StateReader, toChecksumAddress } from "@coracle/evm";
import { numberOf, recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { coinsIn, freeCredit } from "./coins.ts";
import { nextCredit } from "./credits.ts";
import { countWaiting } from "./progress.ts";
import { WITHDRAWALS_ADDRESS } from "./withdrawals.ts";

export interface BridgeStatus {
  /** The address for deposits on Bitcoin. Undefined until a leader has reached a Bitcoin node. */
  readonly address?: string;
  /** The bridge's coins on Bitcoin. */
  readonly satoshis: string;
  /** Deposits and returned withdrawals that no block has paid out yet. */
  readonly creditsWaiting: number;
  /** The contract for withdrawals. */
  readonly withdrawals: string;
  /** The number of transactions on Bitcoin that pay withdrawals. */
  readonly payouts: number;
  /** Withdrawals that are neither paid with enough confirmations nor returned. */
  readonly withdrawalsWaiting?: number;
  /** What is wrong with withdrawals. */
  readonly problem?: string;
}

/** `state` is the rollup's newest. Without it, withdrawals are not counted. */
export function bridgeStatus(records: Records, state?: StateReader): BridgeStatus {
  const coins = coinsIn(records);
  const unspent = new Set(coins.map(({ outpoint }) => outpoint));
  const problem = records.get(recordNames.bridgeProblem);
  const address = records.get(recordNames.bridgeAddress);
  const [payout] = records.list("payout/", { isReversed: true, limit: 1 });
  return {
    ...(address && { address: Buffer.from(address).toString() }),
    satoshis: String(coins.reduce((sum, { satoshis }) => sum + satoshis, 0n)),
    creditsWaiting: Number(freeCredit(records) - nextCredit(records)),
    withdrawals: toChecksumAddress(WITHDRAWALS_ADDRESS),
    ...(state && { withdrawalsWaiting: countWaiting(records, state, unspent) }),
    ...(problem && { problem: Buffer.from(problem).toString() }),
    payouts: payout ? Number(numberOf(payout[0])) : 0,
  };
}
