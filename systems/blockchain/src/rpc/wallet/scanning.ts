/** JSON-RPC methods that search the chain for a wallet's payments. */
import type { RpcMethod } from "../context.ts";
import { throwInvalidParameter } from "../errors.ts";
import { optional, param, withDefault } from "../method.ts";
import { walletMethod } from "./common.ts";

export const scanningMethods: readonly RpcMethod[] = [
  walletMethod(
    "rescanblockchain",
    "rescans the chain for the wallet's transactions",
    {
      start_height: withDefault(param.integer("first block"), 0),
      stop_height: optional(param.integer("last block; default: the tip")),
    },
    async (wallet, { start_height: start, stop_height: stop }, { chain }) => {
      if (start < 0 || start > chain.tip.height) return throwInvalidParameter("Invalid start_height");
      if (stop !== undefined && (stop < 0 || stop > chain.tip.height))
        return throwInvalidParameter("Invalid stop_height");
      if (stop !== undefined && stop < start)
        return throwInvalidParameter("stop_height must be greater than start_height");
      await wallet.rescan(start, stop);
      return { start_height: start, stop_height: stop ?? wallet.info().height };
    },
  ),
  walletMethod("abortrescan", "stops a running rescan", {}, (wallet) => wallet.abortRescan()),
];
