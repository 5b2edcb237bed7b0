/** `mezod settle-withdrawal`: ends a withdrawal that the contract can't pay, so that it is never paid twice. */
import { btc, type Transfer } from "@coracle/bridge";
import { ContractClient } from "../bridge/contract-client.ts";
import { settledName } from "../bridge/settled.ts";
import { MezoError, messageOf, refuse } from "../errors.ts";
import type { Account } from "../keys/account.ts";
import { assetsBridge } from "../precompiles/assets-bridge/assets-bridge.ts";
import { type AuditOptions, identityOf } from "./audit.ts";
import { EthereumSide } from "./ethereum-side.ts";
import { readTotals } from "./mezo-side.ts";

export interface Settlement {
  readonly owner: Account;
  readonly sequence: bigint;
  /** Whether the operator says that it is paid by hand. */
  readonly isPaid: boolean;
}

/** Takes the next step, and resolves with what to tell the operator. Rejects for as long as paying by hand is unsafe. */
export async function settleWithdrawal(
  options: AuditOptions,
  { owner, sequence, isPaid }: Settlement,
): Promise<string> {
  const { mezo, ethereum: node, retryMs = 1000, now = Date.now, signal } = options;
  const client = new ContractClient(mezo);
  const [isCancelled, isSettled] = await client.view(assetsBridge, "getSettlement", sequence).catch(explainMissingRule);
  if (isSettled) return `Withdrawal ${sequence} is settled already. Don't pay it again.`;
  const found = await mezo.request("mezo_getTransfers", [String(sequence), "withdrawal"], signal);
  const { id, to, state, ...transfer } =
    (found as readonly Transfer[])[0] ?? refuse(`There is no withdrawal ${sequence}.`);
  const amount = BigInt(transfer.amount);
  const totals = await readTotals(mezo, signal);
  const isListed = totals.settled.has(settledName(id, to, amount));
  const identity = await identityOf(options, totals);
  const side = await EthereumSide.open({ node, identity, retryMs, now, signal }, totals.lastDeposit);
  const payout = (await side.payouts([{ id, to, amount }], undefined)).find((paid) => paid.id === id);
  if (payout?.to === to && payout.amount === amount) refuse(`The contract has paid withdrawal ${id}. Don't pay it.`);
  if (!payout) {
    if (!isCancelled && state !== "stuck" && !isListed)
      refuse(`Withdrawal ${id} is ${state}, not stuck. Don't pay it.`);
    if (!isCancelled) await client.send(owner, assetsBridge, "cancelWithdrawal", sequence);
    throw new MezoError(
      "unreachable",
      `Don't pay yet: the validators are cancelling withdrawal ${id} in the contract. Run this again once that is final on Ethereum.`,
    );
  }
  if (!isPaid && !isListed)
    return `The contract can never pay withdrawal ${id}. Unless you have already, pay ${btc(amount)} to ${to}, or refund the sender. Then run this again with --paid.`;
  await client.send(owner, assetsBridge, "settleWithdrawal", sequence);
  return `Withdrawal ${id} is recorded on the chain as paid by hand.`;
}

function explainMissingRule(error: unknown): never {
  if (!messageOf(error).includes("has no such method")) throw error;
  return refuse("This chain lacks the rule. Switch it on: mezod rules schedule withdrawal-settlement --height +100");
}
