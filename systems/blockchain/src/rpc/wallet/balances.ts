/** JSON-RPC methods for a wallet's balances. */

import type { Steps } from "../../time-slices.ts";
import type { Wallet } from "../../wallet/api.ts";
import type { RpcMethod } from "../context.ts";
import { RpcError } from "../errors.ts";
import { optional, param, withDefault } from "../method.ts";
import { coins } from "../views/numbers.ts";
import { ignored, lastBlock, slicedWalletMethod, walletMethod } from "./common.ts";

function* balanceOf(wallet: Wallet, minconf: number, avoidReuse: boolean | undefined): Steps<number> {
  const canAvoid = wallet.info().avoidReuse;
  if (avoidReuse && !canAvoid)
    throw new RpcError("walletError", 'wallet does not have the "avoid reuse" feature enabled');
  const skipsReused = avoidReuse ?? canAvoid;
  return (yield* wallet.trustedAmounts(minconf))
    .filter(({ reused }) => !(skipsReused && reused))
    .reduce((sum, { value }) => sum + value, 0);
}

export const balanceMethods: readonly RpcMethod[] = [
  slicedWalletMethod(
    "getbalance",
    "the wallet's spendable balance",
    {
      dummy: optional(param.string("must be *")),
      minconf: withDefault(param.integer("confirmations at least"), 0),
      include_watchonly: ignored,
      avoid_reuse: optional(param.boolean("don't count UTXOs of reused addresses")),
    },
    function* (wallet, { dummy, minconf, avoid_reuse }) {
      if (dummy !== undefined && dummy !== "*")
        throw new RpcError("methodDeprecated", 'dummy first argument must be excluded or set to "*".');
      // The wallet knows this sum without a list of its coins.
      if (minconf <= 0 && avoid_reuse === undefined) return coins(wallet.balances().trusted);
      return coins(yield* balanceOf(wallet, minconf, avoid_reuse));
    },
  ),
  walletMethod("getbalances", "the wallet's trusted, pending and immature balances", {}, (wallet, _, context) => {
    const { trusted, pending, immature, used } = wallet.balances();
    return {
      mine: {
        trusted: coins(trusted),
        untrusted_pending: coins(pending),
        immature: coins(immature),
        ...(used !== undefined && { used: coins(used) }),
      },
      ...lastBlock(wallet, context),
    };
  }),
  walletMethod("getunconfirmedbalance", "total of unconfirmed payments from others", {}, (wallet) =>
    coins(wallet.balances().pending),
  ),
];
