/**
 * Decides which forwards and refunds a signer signs. It needs no list of addresses, and no memory of signatures.
 *
 * 1. A coin at an account's address goes only to the vault, for that account. The leader names the account and the
 *    amount, and may lie. But the signature covers the coin's script and amount (BIP 341), so it is then worthless.
 * 2. A coin at a vault's address is looked up in a block that the signer has read. It is unswept only if the signer has
 *    not counted it in the reserves, and its account is the one that its own transaction names.
 * 3. A refund goes only to the address that this signer's operator has approved for that payment.
 *    `bridge/deposits/refunds.ts` says why Bitcoin confirms one at most.
 */
import { type Bytes, fromHex } from "@coracle/evm";
import { type BitcoinBlock, parseOutpoint, transactionsOf } from "../bitcoin/block.ts";
import { accountIn } from "../bridge/deposits/deposits.ts";
import { type CoinOrder, sumOf } from "../bridge/ledger/coins.ts";
import type { UnsignedTransaction } from "../bridge/ledger/plan.ts";
import { type SigningProposal, vaultWith } from "../bridge/ledger/vaults.ts";
import {
  isReached,
  planCoinRefund,
  planDepositRefund,
  planForward,
  type SweepInput,
  type SweepOptions,
} from "../bridge/sweeps/sweep-plan.ts";
import type { Liabilities } from "./liabilities.ts";
import type { VaultState } from "./reader.ts";

/** What the signer has looked up for one proposal. */
export interface SweepFacts {
  /** The block that the proposal names. Undefined unless the signer has read it. */
  readonly block?: BitcoinBlock | undefined;
  /** The script to which its operator has approved the refund. */
  readonly approved?: Bytes | undefined;
}

interface SweepView extends SweepFacts, CoinOrder, Omit<SweepOptions, "feeRate"> {
  readonly state: VaultState;
  readonly liabilities: Liabilities;
  readonly maxInputs: number;
}

const TOO_COSTLY = "the fee would take too much of the payment";

export function forForward(view: SweepView, proposal: SigningProposal): UnsignedTransaction | string {
  const input = unsweptInput(view, proposal);
  if (!input?.to) return `it knows no late deposit ${proposal.coin}`;
  if (!isReached(view, input.vault)) return "it has not seen the coins move to this payment's vault";
  return planForward({ ...view, feeRate: proposal.feeRate }, input) ?? TOO_COSTLY;
}

export function forRefund(view: SweepView, proposal: SigningProposal): UnsignedTransaction | string {
  const [{ approved, liabilities, vaults, coins }, { coin: id = "", feeRate }] = [view, proposal];
  if (!approved) return "its operator has not approved this refund (mojave-signer approve-refund)";
  if (vaultWith(vaults, approved)) return "the approved address is the bridge's own";
  if (id.includes(":")) {
    const input = unsweptInput(view, proposal);
    if (!input) return `it knows no stray payment ${id}`;
    return planCoinRefund({ ...view, feeRate }, input, approved) ?? TOO_COSTLY;
  }
  const satoshis = liabilities.unnamed.get(id);
  if (satoshis === undefined) return `${id} is no deposit without an account, or is refunded already`;
  if (sumOf(coins) < liabilities.owed) return "the vault holds less than the bridge owes";
  return planDepositRefund({ ...view, feeRate }, { id, satoshis }, approved) ?? TOO_COSTLY;
}

function unsweptInput(view: SweepView, { coin: outpoint = "", source }: SigningProposal): SweepInput | undefined {
  const { vaults, state, block } = view;
  if (!outpoint.includes(":") || state.coins.has(outpoint)) return undefined;
  if (source && "account" in source) {
    const vault = vaults[source.vault];
    return (
      vault && { outpoint, satoshis: BigInt(source.satoshis), vault, to: fromHex(source.account), isAtAccount: true }
    );
  }
  // Leaders before 0.2.0 name no block.
  const coin = state.late.get(outpoint) ?? (block && outputIn(block, outpoint));
  const vault = coin && vaultWith(vaults, coin.script);
  return vault && { outpoint, satoshis: coin.satoshis, vault, to: coin.to, isAtAccount: false };
}

/** A coinbase names no account: miners put other protocols' data there. */
export function outputIn(block: BitcoinBlock, outpoint: string) {
  const [{ txid, index }, transactions] = [parseOutpoint(outpoint), transactionsOf(block)];
  const transaction = transactions.find(({ id }) => id === txid);
  const output = transaction?.outputs[index];
  if (!transaction || !output) return undefined;
  const to = transaction === transactions[0] ? undefined : accountIn(transaction.outputs);
  return { satoshis: output.value, script: output.script, to };
}
