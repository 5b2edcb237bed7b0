/**
 * The dependencies that are injected into the leader's bridge. It has no clock, socket or key besides, so a simulation
 * can run it.
 */

import type { Bitcoin } from "../bitcoin/client.ts";
import type { Term } from "../leader/task.ts";
import type { Draft, YieldNow } from "./ledger/draft.ts";
import { KEY_INPUT_SIZE } from "./ledger/plan.ts";
import type { RollupView } from "./ledger/rollup.ts";
import type { Vaults } from "./ledger/vaults.ts";
import type { FeeWallet } from "./transactions/fee-wallet.ts";
import type { Wallet } from "./transactions/wallet.ts";

export interface BridgeContext extends Pick<Term, "records" | "record" | "logger"> {
  readonly bitcoin: Bitcoin;
  readonly rollup: RollupView;
  /** Its address and script are those with which the bridge began. */
  readonly wallet: Wallet;
  /** The operator's coins as they are now, for a child that pays for a payout (CPFP). */
  readonly feeWallet?: () => FeeWallet;
  /** The multisig addresses. Undefined if the sequencers' key holds the coins, and no multisig is configured. */
  readonly vaults?: Vaults | undefined;
  /** Whether minting must wait until nodes validate blocks against Bitcoin: signers count earlier mints as unbacked. */
  readonly requiresChecks?: boolean;
  readonly yieldNow: YieldNow;
  /** The last block of the rollup whose withdrawals may be paid. */
  readonly settled: () => bigint | undefined;
  /** The number of confirmations on Bitcoin after which a transaction counts. */
  readonly confirmations: number;
  /** The highest fee rate of a payout, in satoshis per virtual byte. */
  readonly maxFeeRate: number;
  /** Maximum number of inputs per transaction. */
  readonly maxInputs: number;
  /** The first block that a new bridge reads, if the operator names one. */
  readonly startHeight?: number | undefined;
  /** Whether a standby sequencer runs the first version, and could take over. */
  readonly hasOlderStandby?: (() => boolean) | undefined;
  /** Whether a release that knows no unswept coins could still lead. */
  readonly isUpgrading?: (() => boolean) | undefined;
  /** Whether the sequencers may be behind Bitcoin, or deposed. The bridge then leaves the records as they are. */
  readonly isHeld?: (() => boolean) | undefined;
  /** Whether it must read on while it is held, so that a takeover can be judged. It pays nothing even then. */
  readonly isAwaited?: (() => boolean) | undefined;
}

/** Oldest first. Without custody, the address of the sequencers' key is the only one. */
export const vaultsOf = ({ vaults, wallet }: Pick<BridgeContext, "vaults" | "wallet">): Vaults["list"] =>
  vaults?.list ?? [{ address: wallet.address, script: wallet.script, inputSize: KEY_INPUT_SIZE }];

/** Records a draft, unless it changes nothing. */
export async function commit({ record }: Pick<BridgeContext, "record">, draft: Draft): Promise<void> {
  if (draft.size > 0) await record(draft.changes());
}
