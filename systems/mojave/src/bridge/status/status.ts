/** The bridge's status for operators. Any sequencer can report it. */
import type { BridgeHealth } from "@coracle/bridge";
import { type Chain, toChecksumAddress } from "@coracle/evm";
import { nextMintNumber, unusedMintNumber } from "../../records/mints.ts";
import { recordNames, textIn } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { coinsIn, sumOf } from "../ledger/coins.ts";
import { totalsIn } from "../ledger/draft.ts";
import { lastPayout } from "../ledger/payout.ts";
import { rollupOf } from "../ledger/rollup.ts";
import { problemsIn } from "../problems.ts";
import { WITHDRAWALS_ADDRESS } from "../withdrawals/withdrawals.ts";
import { bridgeHealth, countWithdrawals } from "./health.ts";

export interface BridgeStatus extends BridgeHealth {
  /** The address for deposits on Bitcoin. Undefined until a leader has reached a Bitcoin node. */
  readonly address?: string;
  /** The vaults, as in the setting CUSTODY. Undefined if the sequencers' key holds the coins. */
  readonly custody?: string;
  /** The bridge's balance on Bitcoin. */
  readonly satoshis: string;
  /** Deposits and refunds that no block has minted yet. */
  readonly creditsWaiting: number;
  /** The address of the withdrawal contract. */
  readonly withdrawals: string;
  /** The number of transactions on Bitcoin that pay withdrawals, or consolidate coins for them. */
  readonly payouts: number;
  /** Withdrawals that are neither paid with enough confirmations nor returned. */
  readonly withdrawalsWaiting: number;
  /** What keeps transfers from going on. */
  readonly problem?: string;
}

export function bridgeStatus(records: Records, chain: Chain): BridgeStatus {
  const view = { records, rollup: rollupOf(chain) };
  const { isCurrent, held } = totalsIn(records);
  const problem = problemsIn(records).join("; ");
  const address = textIn(records, recordNames.bridgeAddress);
  const custody = textIn(records, recordNames.custody);
  return {
    ...(address && { address }),
    ...(custody && { custody }),
    satoshis: String(isCurrent ? held : sumOf(coinsIn(records))),
    creditsWaiting: Number(unusedMintNumber(records) - nextMintNumber(records)),
    withdrawals: toChecksumAddress(WITHDRAWALS_ADDRESS),
    withdrawalsWaiting: countWithdrawals(view),
    ...(problem && { problem }),
    payouts: Number(lastPayout(records)),
    ...bridgeHealth(view),
  };
}
