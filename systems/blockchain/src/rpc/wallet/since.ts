/** `listsinceblock`: programs that follow a wallet call this after each block. */
import type { ChainEntry } from "../../chain/types.ts";
import { hashText } from "../../primitives/hash.ts";
import { txid } from "../../primitives/transaction.ts";
import { inSlices, mapSteps } from "../../time-slices.ts";
import type { Wallet } from "../../wallet/api.ts";
import { readWallet } from "../../wallet/reading.ts";
import type { HistoryEntry } from "../../wallet/types.ts";
import type { RpcContext, RpcMethod } from "../context.ts";
import { entryOf } from "../entries.ts";
import { RpcError } from "../errors.ts";
import { optional, param, withDefault } from "../method.ts";
import { labelOf } from "./addresses.ts";
import { ignored, walletMethod } from "./common.ts";
import { confirmationsOf, historyView, labelled } from "./history.ts";

/** The height of the last block that this block's branch and the active chain share; -1 to list everything. */
function commonHeight({ chain }: RpcContext, blockhash: Buffer | undefined): number {
  return blockhash === undefined ? -1 : chain.fork(entryOf({ chain }, blockhash), chain.tip).height;
}

/** The wallet's transactions in blocks that the active chain has left. They may be confirmed elsewhere by now. */
async function removedSince(wallet: Wallet, { chain }: RpcContext, blockhash: Buffer, height: number) {
  const ids: string[] = [];
  for (let at: ChainEntry | undefined = entryOf({ chain }, blockhash); at && at.height > height; at = at.parent) {
    const all = mapSteps((await chain.block(at))?.transactions ?? [], (tx) => hashText(txid(tx)));
    for (const id of await inSlices(all)) if (wallet.transaction(id)) ids.push(id);
  }
  return ids;
}

/** Payments that were confirmed or conflicted in a block up to that height are not new. */
const isSince = ({ status }: HistoryEntry, height: number, tipHeight: number): boolean =>
  height < 0 || Math.abs(confirmationsOf(status)) < tipHeight + 1 - height;

const block = optional(param.hash("block; all payments without"));
/** Programs that have seen no block yet may say so with an empty text. */
const blockOrNothing: typeof block = {
  ...block,
  read: (value, name) => block.read(value === "" ? undefined : value, name),
};

export const sinceMethods: readonly RpcMethod[] = [
  walletMethod(
    "listsinceblock",
    "the wallet's transactions after a block, including unconfirmed ones",
    {
      blockhash: blockOrNothing,
      target_confirmations: withDefault(param.integer("how deep `lastblock` lies"), 1),
      include_watchonly: ignored,
      include_removed: withDefault(param.boolean("what was in blocks that the chain left"), true),
      include_change: withDefault(param.boolean("our own change too"), false),
      label: optional(param.string("of this label only")),
    },
    async (wallet, values, context, { signal }) => {
      const { chain } = context;
      const { blockhash, include_removed, include_change: withChange, label } = values;
      if (values.target_confirmations < 1) throw new RpcError("invalidParameter", "Invalid parameter");
      const onlyLabel = label === undefined ? undefined : labelOf(label);
      // Start again if a reorganisation moves the fork point meanwhile, since other blocks were removed then.
      for (;;) {
        const height = commonHeight(context, blockhash);
        const ids = blockhash && include_removed ? await removedSince(wallet, context, blockhash, height) : [];
        const listed = await readWallet(wallet, signal, function* () {
          if (commonHeight(context, blockhash) !== height) return undefined;
          const { tip } = chain;
          const last = chain.at(Math.max(0, tip.height + 1 - values.target_confirmations)) ?? chain.genesis;
          const entries = (yield* wallet.history({
            withChange,
            afterHeight: height,
            payees: labelled(onlyLabel),
          })).filter(
            (entry) => onlyLabel === undefined || (entry.category !== "send" && (entry.label ?? "") === onlyLabel),
          );
          const found = entries.filter((entry) => isSince(entry, height, tip.height));
          const removed = new Map<string, HistoryEntry[]>(ids.map((id) => [id, []]));
          for (const entry of entries) removed.get(entry.txid)?.push(entry);
          return {
            transactions: yield* historyView(wallet, found, context),
            ...(include_removed && { removed: yield* historyView(wallet, [...removed.values()].flat(), context) }),
            lastblock: hashText(last.hash),
          };
        });
        if (listed) return listed;
      }
    },
  ),
];
