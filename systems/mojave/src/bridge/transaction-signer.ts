/** Gets the bridge's transactions signed: by the sequencers' key, or by the multisig's signers, who may refuse. */

import assert from "node:assert";
import type { Bytes } from "@coracle/evm";
import { readTransaction } from "../bitcoin/block.ts";
import { codeOf, messageOf } from "../errors.ts";
import { type BridgeContext, vaultsOf } from "./context.ts";
import { scannedHeight } from "./ledger/payout.ts";
import type { UnsignedTransaction } from "./ledger/plan.ts";
import type { SigningProposal } from "./ledger/vaults.ts";
import { report } from "./problems.ts";
import { assertSums } from "./transactions/sums.ts";
import { withoutSignatures } from "./transactions/wallet.ts";

/** Signers read Bitcoin on their own, and often lag by a few seconds. So the first refusals are retried at once. */
const QUICK_ATTEMPTS = 4;
const ATTEMPTS_BEFORE_PROBLEM = 8;
/** After the quick attempts, signers are asked once in this many rounds, and after each block of Bitcoin. */
const ROUNDS_PER_ATTEMPT = 8;

/** All that the bridge records or sends has passed here. Rejects with `refused` if too few signers sign. */
export async function signChecked(
  context: BridgeContext,
  transaction: UnsignedTransaction,
  proposal: SigningProposal,
): Promise<Bytes> {
  assertSums(transaction, proposal, vaultsOf(context));
  const { id } = withoutSignatures(transaction);
  const signed = await (context.vaults?.sign(transaction, proposal) ?? context.wallet.sign(transaction));
  assert(readTransaction(signed).id === id, "The signed transaction is not the one that was checked.");
  return signed;
}

export class TransactionSigner {
  readonly #context: BridgeContext;
  readonly #problemKind: "signers" | "move";
  #refusals = 0;
  #rounds = 0;
  #refusedAtHeight = 0;

  /** `problem` is the key under which persistent refusals show in the bridge's status. */
  constructor(context: BridgeContext, problem: "signers" | "move") {
    this.#context = context;
    this.#problemKind = problem;
  }

  /** Whether signers have refused for longer than a lag explains. */
  get isRefused(): boolean {
    return this.#refusals >= QUICK_ATTEMPTS;
  }

  /** Whether this round should ask for signatures. Call it once per round. */
  isDue(): boolean {
    if (this.#refusals < QUICK_ATTEMPTS) return true;
    return ++this.#rounds % ROUNDS_PER_ATTEMPT === 0 || scannedHeight(this.#context.records) !== this.#refusedAtHeight;
  }

  /** Resolves with undefined if too few signers sign. */
  async sign(transaction: UnsignedTransaction, proposal: SigningProposal): Promise<Bytes | undefined> {
    const { records, vaults } = this.#context;
    try {
      const signed = await signChecked(this.#context, transaction, proposal);
      if (vaults) await this.clear();
      return signed;
    } catch (error) {
      if (codeOf(error) !== "refused") throw error;
      this.#refusedAtHeight = scannedHeight(records);
      if (++this.#refusals >= ATTEMPTS_BEFORE_PROBLEM) await report(this.#context, this.#problemKind, messageOf(error));
      return undefined;
    }
  }

  /** Resets the count of refusals, and clears the reported problem. */
  clear(): Promise<void> {
    this.#refusals = 0;
    return report(this.#context, this.#problemKind, undefined);
  }
}
