/** The leader's task that moves coins between Bitcoin and the rollup. */
import { setImmediate } from "node:timers/promises";
import { pause } from "@coracle/base/async";
import type { Bitcoin } from "../bitcoin/client.ts";
import type { LeaderTask, Term } from "../leader/task.ts";
import { activationIn } from "../records/activation.ts";
import type { Records } from "../records/records.ts";
import { DEFAULT_CONFIRMATIONS, DEFAULT_MAX_FEE_RATE, walletOf } from "../settlement/committer.ts";
import { onSameChain } from "../settlement/same-chain.ts";
import { settledHeight } from "../settlement/status.ts";
import { Bridge } from "./bridge.ts";
import { MAX_INPUTS } from "./ledger/plan.ts";
import { rollupOf } from "./ledger/rollup.ts";
import type { Vaults } from "./ledger/vaults.ts";
import { feeWalletOf } from "./transactions/fee-wallet.ts";
import { openWallet } from "./transactions/wallet.ts";
import { type BackingOptions, refuseNewSingleKeyBridge, requirePreconditions } from "./withdrawals/preconditions.ts";

export interface BridgeOptions extends BackingOptions {
  readonly bitcoin: Bitcoin;
  /** The number of confirmations on Bitcoin after which a payment counts, unless nodes check for more. Default: 6. */
  readonly confirmations?: number;
  /** How often Bitcoin is checked, in milliseconds. Default: 5 seconds. */
  readonly everyMs?: number;
  /**
   * The last block of the rollup whose withdrawals may be paid. Default: the last one whose commitment has enough
   * confirmations on Bitcoin.
   */
  readonly settled?: (records: Records) => bigint | undefined;
  /** The highest fee rate of a payout, in satoshis per virtual byte. Default: 200. */
  readonly maxFeeRate?: number;
  /** Maximum number of inputs per transaction. Default: 500. */
  readonly maxInputs?: number;
  /** The first block that a new bridge reads. Default: a day before the rollup's oldest block. */
  readonly startHeight?: number | undefined;
  /** Whether a bridge may begin on mainnet without a multisig. Default: false. */
  readonly allowsSingleKey?: boolean | undefined;
  /** Whether a standby sequencer runs the first version, and could take over. Default: false. */
  readonly hasOlderStandby?: () => boolean;
  /** Whether a release that knows no unswept coins could still lead. Default: false. */
  readonly isUpgrading?: () => boolean;
  /** Whether the sequencers may be behind Bitcoin, or deposed. Default: false. */
  readonly isHeld?: () => boolean;
  /** Whether the bridge must read Bitcoin even so. Default: false. */
  readonly isAwaited?: () => boolean;
  /** Called before each round, with the name of Bitcoin's chain. Resolves with the same object while nothing changes. */
  readonly custody?: (term: Term, chain: string) => Promise<CustodyConfig | undefined>;
}

/** The options that change if a multisig holds the coins, or is about to. */
export interface CustodyConfig {
  readonly vaults: Vaults;
  readonly maxInputs: number;
  readonly startHeight: number;
  readonly requiresChecks: boolean;
}

/** Each round asks the Bitcoin node several times, and a busy rollup changes with every transaction. */
const MIN_PAUSE_MS = 1_000;

/** Mints coins for deposits, and pays withdrawals on Bitcoin. */
export const createBridge = (options: BridgeOptions): LeaderTask => ({
  name: "bridge",
  isVital: false,
  run: async (term, onWorking) => {
    const { everyMs = 5_000, settled = settledHeight } = options;
    const { maxFeeRate = DEFAULT_MAX_FEE_RATE, maxInputs = MAX_INPUTS, startHeight } = options;
    const { records, record, logger, signal } = term;
    // With fewer confirmations than the activation message names, nodes would stall at each deposit.
    const confirmations = Math.max(
      options.confirmations ?? DEFAULT_CONFIRMATIONS,
      activationIn(records)?.confirmations ?? 0,
    );
    const bitcoin = onSameChain(options.bitcoin, term);
    const { chain } = await bitcoin.tip();
    await requirePreconditions(term, chain, options);
    const yieldNow = () => setImmediate(undefined, { signal });
    const wallet = openWallet(term.key, chain, yieldNow);
    const open = (custody: CustodyConfig | undefined) =>
      new Bridge({
        ...{ records, record, logger, bitcoin, yieldNow, confirmations, maxFeeRate, maxInputs, startHeight },
        rollup: rollupOf(term.chain),
        wallet: { ...wallet, ...custody?.vaults.list[0] },
        feeWallet: () => feeWalletOf(records, walletOf(term, chain)),
        settled: () => settled(records),
        hasOlderStandby: options.hasOlderStandby,
        isUpgrading: options.isUpgrading,
        isHeld: options.isHeld,
        isAwaited: options.isAwaited,
        ...custody,
      });
    try {
      let current: { readonly custody: CustodyConfig | undefined; readonly bridge: Bridge } | undefined;
      while (!signal.aborted) {
        const custody = await options.custody?.(term, chain);
        if (!custody && !options.allowsSingleKey) refuseNewSingleKeyBridge(records, chain);
        if (!current || current.custody !== custody) current = { custody, bridge: open(custody) };
        if (await current.bridge.round()) continue;
        onWorking?.();
        await Promise.all([term.nextChange(everyMs), pause(Math.min(everyMs, MIN_PAUSE_MS), signal)]);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  },
});
