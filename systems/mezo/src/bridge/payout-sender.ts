/**
 * Sends the Ethereum sidecar's transactions, one at a time and always with the account's first unmined nonce. So each
 * replaces the pending one, even one from before a restart, and nothing queues behind a stuck transaction. One
 * transaction carries many payouts, so this costs little throughput.
 */
import type { Logger } from "@coracle/pod";
import { codeOf, messageOf } from "../errors.ts";
import { type Fees, firstFees, gwei, MAX_MISSED_BLOCKS, min, replacementFees } from "./fees.ts";
import type { Block, FeeAccount, PayoutChain, PayoutJob } from "./payout-chain.ts";

interface Attempt extends Fees {
  readonly nonce: number;
  /** From this block on, it may be replaced. */
  readonly replaceableAt: number;
}

/** The error messages of geth, which most other nodes share, and those of Nethermind and Besu. */
const NONCE_IN_USE = /underpriced|already known|already imported|known transaction|AlreadyKnown|ReplacementNotAllowed/i;
const NONCE_TOO_LOW = /nonce too low|OldNonce/i;

export class PayoutSender {
  readonly #chain: PayoutChain;
  readonly #ceiling: bigint;
  readonly #logger: Pick<Logger, "info">;
  #attempt: Attempt | undefined;
  #sent: { readonly job: PayoutJob; readonly hash: string } | undefined;
  #problem: string | undefined;

  /** `ceiling` is the highest fee for a unit of gas, in wei. */
  constructor(chain: PayoutChain, ceiling: bigint, logger: Pick<Logger, "info">) {
    this.#chain = chain;
    this.#ceiling = ceiling;
    this.#logger = logger;
  }

  /** Why nothing can be paid, and what to do. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** The pending transaction. */
  get sent(): { readonly job: PayoutJob; readonly hash: string } | undefined {
    return this.#sent;
  }

  /** Sends what `nextJob` returns for this block, unless the last transaction may still get into one. */
  async step(block: Block, nextJob: () => Promise<PayoutJob | undefined>): Promise<void> {
    const account = await this.#chain.account(block.number);
    // A new nonce means that the last attempt was mined.
    if (account?.nonce !== this.#attempt?.nonce) [this.#attempt, this.#sent] = [undefined, undefined];
    if (this.#attempt && block.number < this.#attempt.replaceableAt) return;
    if (!account) {
      this.#problem =
        "The sidecar has no account to pay Ethereum's fees from. Put the recovery phrase of one with ether into the key mnemonic of the Secret ethereum-sidecar-config, or name a file with --ethereum-sidecar.server.mnemonic-file.";
      return;
    }
    const job = await nextJob();
    if (job) this.#problem = await this.#send(job, block, account);
    else [this.#problem, this.#sent] = [account.balance === 0n ? lacksEther(account) : undefined, undefined];
  }

  /** Resolves with the problem, if there is one. */
  async #send(job: PayoutJob, { number, baseFee }: Block, account: FeeAccount): Promise<string | undefined> {
    if (baseFee > this.#ceiling) return this.#tooExpensive(baseFee);
    if (account.balance === 0n) return lacksEther(account);
    const [gas, tip] = await Promise.all([this.#chain.estimateGas(job), this.#chain.suggestedPriorityFee()]);
    const ceiling = min(this.#ceiling, account.balance / gas);
    if (baseFee > ceiling) return lacksEther(account);
    const [previous, market] = [this.#attempt, { baseFee, tip }];
    const raisedFees = previous ? replacementFees(previous, market, ceiling) : firstFees(market, ceiling);
    // At the ceiling, resend with unchanged fees, because Ethereum's mempool may have dropped the transaction.
    const { maxFee, tip: cappedTip } =
      raisedFees ?? firstFees({ baseFee: ceiling, tip: previous?.tip ?? tip }, ceiling);
    const terms = { nonce: account.nonce, gas, maxFee, tip: cappedTip };
    try {
      const { nonce, hash } = await this.#chain.send(job, terms);
      this.#attempt = { ...terms, nonce, replaceableAt: number + MAX_MISSED_BLOCKS };
      this.#sent = { job, hash };
      const jobFields = "handover" in job ? { signers: job.handover.accounts } : { withdrawals: job.payouts.length };
      this.#logger.info("sent to Ethereum", { ...jobFields, hash, nonce, maxFee: gwei(maxFee) });
    } catch (error) {
      if (NONCE_TOO_LOW.test(messageOf(error))) return undefined;
      if (!NONCE_IN_USE.test(messageOf(error))) {
        // The fee may exceed the node's cap per transaction, so the next attempt starts from the market's fees.
        if (codeOf(error) === "invalid") this.#attempt = undefined;
        throw error;
      }
      // A transaction from before a restart is pending, with unknown fees. Outbid it step by step.
      this.#attempt = { ...terms, replaceableAt: number + 1 };
    }
    if (raisedFees) return undefined;
    return ceiling < this.#ceiling ? lacksEther(account) : this.#tooExpensive(baseFee);
  }

  #tooExpensive(baseFee: bigint): string {
    return `Payouts wait at the sidecar's fee ceiling of ${gwei(this.#ceiling)}; Ethereum's base fee is ${gwei(baseFee)}. They go on when fees fall, or with a higher --ethereum-sidecar.server.max-fee-gwei.`;
  }
}

const lacksEther = ({ address, balance }: FeeAccount): string =>
  `The account ${address} has ${Number(balance) / 1e18} ETH, too little for Ethereum's fees of payouts. Send it ether.`;
