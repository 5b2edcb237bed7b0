/** `simulaterawtransaction`: what transactions would change in a wallet's balance. */
import { type OutPoint, outPointKey, txid } from "../../primitives/transaction.ts";
import { inSlices, mapNestedSteps, type Steps } from "../../time-slices.ts";
import type { Wallet } from "../../wallet/api.ts";
import type { RpcContext, RpcMethod } from "../context.ts";
import { throwInvalidParameter } from "../errors.ts";
import { param, withDefault, withFields } from "../method.ts";
import { outputAt } from "../methods/raw-signing.ts";
import { decodeDraft } from "../methods/transactions.ts";
import { coins } from "../views/numbers.ts";
import { walletMethod } from "./common.ts";

function* balanceChangeOf(wallet: Wallet, rawtxs: readonly Buffer[], context: RpcContext): Steps<number> {
  /** The values of the given transactions' outputs, by outpoint; 0 for those that the wallet does not own. */
  const createdValues = new Map<string, number>();
  const spent = new Set<string>();
  const ownValueOf = (prevout: OutPoint): number => {
    const coin = outputAt(context, prevout);
    if (!coin) return throwInvalidParameter("One or more transaction inputs are missing or have been spent already");
    return wallet.owns(coin.script) ? coin.value : 0;
  };
  let change = 0;
  for (const transaction of yield* mapNestedSteps(rawtxs, (bytes) => decodeDraft(bytes, undefined))) {
    for (const { prevout } of transaction.inputs) {
      const key = outPointKey(prevout);
      if (spent.has(key)) return throwInvalidParameter("Transaction(s) are spending the same output more than once");
      spent.add(key);
      change -= createdValues.get(key) ?? ownValueOf(prevout);
      yield;
    }
    for (const [index, { value, script }] of transaction.outputs.entries()) {
      const ownValue = wallet.owns(script) ? value : 0;
      createdValues.set(outPointKey({ hash: txid(transaction), index }), ownValue);
      change += ownValue;
      yield;
    }
  }
  return change;
}

export const simulationMethods: readonly RpcMethod[] = [
  walletMethod(
    "simulaterawtransaction",
    "how transactions would change the wallet's balance",
    {
      rawtxs: withDefault(param.list("transactions", param.hex("a transaction")), []),
      options: withFields(withDefault(param.object("include_watchonly, which has no meaning here"), {}), [
        "include_watchonly",
      ]),
    },
    async (wallet, values, context, { signal }) => ({
      balance_change: coins(await inSlices(balanceChangeOf(wallet, values.rawtxs, context), signal)),
    }),
  ),
];
