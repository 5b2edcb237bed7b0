/**
 * Notices that the chain has lost blocks without a restore: all validators have started on empty disks, or on old
 * copies of them. Such a chain would mint its deposits again, and pay out coins that have left already.
 *
 * Invariant: a node votes for no deposit and signs nothing while Ethereum shows a payout that its chain lacks.
 * Withdrawals are final before they are signed, so any such payout, final or not, is from blocks that this node does not
 * have. There are two signs of one:
 *
 * 1. The contract has paid a number that the chain has not given out yet.
 * 2. Nothing was withdrawn since the genesis, and yet coins have left the contract. This finds payouts of other
 *    revisions, whose numbers can't be guessed. A shortfall from before an export looks the same, so the operator names it.
 *
 * A node that only lags sees the same signs, until it has caught up. A restore ends them too: it moves on to higher
 * numbers, and pauses withdrawals until the loss is covered.
 */
import { btc } from "@coracle/bridge";
import { keccak256 } from "@coracle/evm";
import { MezoError } from "../errors.ts";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import { fingerprintOf } from "./attestation.ts";
import type { DepositReport } from "./deposits.ts";
import type { EthereumIdentity } from "./identity.ts";
import { type ContractState, PAID_TO_SOMEBODY, UNPAID } from "./payout-chain.ts";

/** The chain after its newest block. */
export interface ChainHistory {
  /** This revision's withdrawals have numbers above this. */
  readonly offset: bigint;
  readonly nextWithdrawal: bigint;
  withdrawal(sequence: bigint): Withdrawal | undefined;
  /** Whether the pool's owner has cancelled or settled it. The contract then has another payout under its number. */
  isCancelled?(sequence: bigint): boolean;
  readonly lastMinted: bigint;
  /** All that was minted, less all that was withdrawn. */
  readonly bridged: bigint;
  /** Whether it began at its genesis, not at a backup, and has made no withdrawal since. */
  readonly isNew: boolean;
}

export interface HistoryCheckOptions {
  readonly chain: () => ChainHistory;
  /** Reads the contract in Ethereum's newest block. */
  readonly readPayouts: (bridge: string, numbers: readonly bigint[]) => Promise<ContractState | undefined>;
  /** What the contract lacked before this chain began, in 1e-18 BTC. Default: 0. */
  readonly acceptedShortfall?: bigint | undefined;
  /** In milliseconds. */
  readonly now?: () => number;
}

/** Payouts skip the withdrawals that the token refuses, so one number is not enough. */
const PROBED_NUMBERS = 100;
/** Disks are lost before a start. Later probes find payouts that were still pending then. */
const PROBE_INTERVAL_MS = 60_000;
const ADVICE =
  "This node mints and pays nothing. If it is not just catching up, the chain has lost blocks: run coracle restore mezo.";
const EXPORT_ADVICE =
  "Only if the audit showed this shortfall before mezod export, set bridge.accepted-shortfall in app.toml to that audit's amount.";

export class HistoryCheck {
  readonly #options: HistoryCheckOptions;
  /** The fingerprints of payouts by number. They are kept, so that new withdrawals with these numbers hide nothing. */
  readonly #unknownPayouts = new Map<bigint, bigint>();
  #missingCoins = 0n;
  #probed: { readonly contract: string; at: number } | undefined;

  constructor(options: HistoryCheckOptions) {
    this.#options = options;
  }

  /** What the last `check` has found. */
  get problem(): string | undefined {
    const [number] = this.#unknownPayouts.keys();
    if (number !== undefined) return `Ethereum has paid withdrawal ${number}, which this chain lacks. ${ADVICE}`;
    if (this.#missingCoins === 0n) return undefined;
    return `${btc(this.#missingCoins)} have left the bridge's contract by withdrawals which this chain lacks. ${ADVICE} ${EXPORT_ADVICE}`;
  }

  /** Rejects with the problem, or if Ethereum could never be asked. The report must be of this chain's Ethereum. */
  async check(report: DepositReport): Promise<void> {
    await this.#probeIfDue(report.identity);
    const chain = this.#options.chain();
    for (const [number, payout] of this.#unknownPayouts)
      if (isExplained(chain, number, payout)) this.#unknownPayouts.delete(number);
    if (chain.isNew || this.#missingCoins > 0n)
      this.#missingCoins = missingCoins(chain, report, this.#options.acceptedShortfall) ?? this.#missingCoins;
    const { problem } = this;
    if (problem) throw new MezoError("invalid", problem);
  }

  async #probeIfDue(identity: EthereumIdentity): Promise<void> {
    const { now = () => performance.now() } = this.#options;
    const contract = `${identity.chainId} ${identity.bridge}`;
    if (this.#probed?.contract !== contract) {
      if (this.#probed) this.#unknownPayouts.clear();
      this.#probed = undefined;
      await this.#probe(identity);
      this.#probed = { contract, at: now() };
    } else if (now() - this.#probed.at >= PROBE_INTERVAL_MS) {
      this.#probed.at = now();
      // The sidecar reports a provider's failures itself, and deposits that it has read can be minted meanwhile.
      await this.#probe(identity).catch(() => undefined);
    }
  }

  async #probe({ chainId, bridge }: EthereumIdentity): Promise<void> {
    const { nextWithdrawal } = this.#options.chain();
    const numbers = Array.from({ length: PROBED_NUMBERS }, (_, index) => nextWithdrawal + BigInt(index));
    const state = await this.#options.readPayouts(bridge, numbers);
    if (state?.payoutContract.chainId !== BigInt(chainId))
      throw new MezoError("unreachable", "The Ethereum node does not show this chain's bridge contract.");
    for (const [index, payout] of state.payouts.entries())
      if (payout !== UNPAID) this.#unknownPayouts.set(nextWithdrawal + BigInt(index), payout);
  }
}

function isExplained(chain: ChainHistory, number: bigint, payout: bigint): boolean {
  if (number <= chain.offset || chain.isCancelled?.(number)) return true;
  const own = chain.withdrawal(number);
  return own !== undefined && [PAID_TO_SOMEBODY, fingerprintOf(keccak256(own.recipient), own.amount)].includes(payout);
}

/** A lower bound, since a report may list only some of the pending deposits. Undefined if it lists none of them. */
function missingCoins({ lastMinted, bridged }: ChainHistory, report: DepositReport, accepted = 0n): bigint | undefined {
  const pending = report.deposits.filter(({ id }) => BigInt(id) > lastMinted);
  if (pending.length === 0 && BigInt(report.sequence) !== lastMinted) return undefined;
  const missing = pending.reduce((sum, { amount }) => sum + BigInt(amount), bridged) - BigInt(report.held) - accepted;
  return missing > 0n ? missing : 0n;
}
