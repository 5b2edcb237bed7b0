// Turns the events of a node's chain, mempool and wallets into those that the web API streams to browsers.

import type { Chain } from "../../chain/types.ts";
import type { Mempool } from "../../mempool/types.ts";
import { blockTotalSize } from "../../primitives/block.ts";
import { hashText } from "../../primitives/hash.ts";
import type { Wallets } from "../../wallet/api.ts";
import type { NodeEvent } from "../backend.ts";
import type { BlockViews } from "./blocks.ts";

/** The mempool may change a thousand times per second. Report its changes at most this often. */
const MEMPOOL_EVENT_INTERVAL_MS = 250;

export interface EventSources {
  readonly chain: Chain;
  readonly mempool: Mempool;
  readonly wallets: Wallets;
  readonly blocks: BlockViews;
}

/** Forwards events of the chain, the mempool and the wallets to the listener. Returns a function that stops this. */
export function followNode(
  { chain, mempool, wallets, blocks }: EventSources,
  notify: (event: NodeEvent) => void,
): () => void {
  let mempoolTimer: NodeJS.Timeout | undefined;
  const poolChanged = (): void => {
    mempoolTimer ??= setTimeout(() => {
      mempoolTimer = undefined;
      notify({ kind: "mempool", mempool_size: mempool.size, mempool_vsize: mempool.info().vbytes });
    }, MEMPOOL_EVENT_INTERVAL_MS).unref();
  };
  const stops = [
    chain.subscribe(({ kind, block, entry, hash, height }) =>
      notify(
        kind === "connected"
          ? { kind: "block", block: blocks.viewOf(entry, blockTotalSize(block)) }
          : { kind: "reorganised", hash: hashText(hash), height },
      ),
    ),
    mempool.subscribe(poolChanged),
    wallets.subscribe(({ kind, wallet, txid, amount }) =>
      notify({ kind: "payment", wallet, txid, amount, state: kind }),
    ),
  ];
  return () => {
    clearTimeout(mempoolTimer);
    for (const stop of stops) stop();
  };
}
