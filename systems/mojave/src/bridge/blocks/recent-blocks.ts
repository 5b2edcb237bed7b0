/**
 * Reads Bitcoin's newest blocks, which still lack confirmations. So users can track their deposits early, and a
 * withdrawal's transaction gets no fee bump once it is mined.
 */

import type { Bytes } from "@coracle/evm";
import { outpointOf, timeOf } from "../../bitcoin/block.ts";
import type { BlockRef } from "../../bitcoin/client.ts";
import { recordNames } from "../../records/names.ts";
import { type BridgeContext, commit } from "../context.ts";
import { encodeUncredited, receivedIn } from "../deposits/deposits.ts";
import { ARRIVING, encodeUnswept, paidToAccounts } from "../deposits/unswept.ts";
import { coinAt, sumOf } from "../ledger/coins.ts";
import { Draft } from "../ledger/draft.ts";
import { activeScript } from "../ledger/vaults.ts";
import { payoutTagIn } from "../withdrawals/payout-tag.ts";
import { visitBlock } from "./connect-block.ts";

interface RecentBlock {
  /** The records of the deposits. */
  readonly deposits: Map<string, Bytes>;
  /** What the transactions that concern the bridge spend, as `ID:INDEX`. */
  readonly spent: Set<string>;
  /** The change of its payouts, which a child may spend (`child.ts`). */
  readonly change: Set<string>;
}

const CONFIRMING_PREFIX = recordNames.uncredited("confirming", "");

export class RecentBlocks {
  /** As of the last update. */
  tip: BlockRef = { height: 0, hash: "" };
  readonly #context: BridgeContext;
  /** For each block that lacks confirmations, by its hash. */
  #blocks = new Map<string, RecentBlock>();
  /** The hashes of the confirmed block and of the tip at the last update. */
  #lastUpdateKey: string | undefined;

  constructor(context: BridgeContext) {
    this.#context = context;
  }

  /** Whether one of these blocks spends this coin of the bridge. */
  isSpent(outpoint: string): boolean {
    return [...this.#blocks.values()].some(({ spent }) => spent.has(outpoint));
  }

  /** `confirmed` is the last block that the bridge has read. */
  async update(confirmed: BlockRef): Promise<void> {
    const { bitcoin, records, confirmations } = this.#context;
    const tip = await bitcoin.tip();
    if (this.#lastUpdateKey === confirmed.hash + tip.hash) return;
    const blocks = new Map<string, RecentBlock>();
    for (let height = confirmed.height + 1; height < confirmed.height + confirmations; height++) {
      const hash = await bitcoin.hashAt(height);
      if (hash) blocks.set(hash, this.#blocks.get(hash) ?? (await this.#read({ height, hash }, [...blocks.values()])));
    }
    const confirming = new Map([...blocks.values()].flatMap(({ deposits }) => [...deposits]));
    const draft = new Draft(records);
    for (const [name, value] of [...records.list(CONFIRMING_PREFIX), ...records.list(ARRIVING)]) {
      const next = confirming.get(name);
      if (!next) draft.delete(name);
      else if (Buffer.compare(next, value) === 0) confirming.delete(name);
    }
    for (const [name, value] of confirming) draft.set(name, value);
    await commit(this.#context, draft);
    this.#blocks = blocks;
    this.tip = tip;
    this.#lastUpdateKey = confirmed.hash + tip.hash;
  }

  async #read(blockRef: BlockRef, earlier: readonly RecentBlock[]): Promise<RecentBlock> {
    const { bitcoin, records, wallet, yieldNow } = this.#context;
    const block = await bitcoin.block(blockRef);
    const [deposits, spent] = [new Map<string, Bytes>(), new Set<string>()];
    const vaultScript = activeScript(records, wallet.script);
    const change = new Set<string>();
    const isChange = (outpoint: string) => change.has(outpoint) || earlier.some((each) => each.change.has(outpoint));
    await visitBlock(block, yieldNow, (transaction) => {
      for (const coin of paidToAccounts(records, transaction, block.height))
        deposits.set(ARRIVING + coin.outpoint, encodeUnswept(coin));
      const received = receivedIn(transaction, vaultScript);
      const spends = transaction.inputs.map(outpointOf);
      const isPayout = spends.some((outpoint) => coinAt(records, outpoint) || isChange(outpoint));
      if (isPayout) for (const { outpoint } of received) change.add(outpoint);
      if (isPayout || received.length > 0 || payoutTagIn(transaction))
        for (const outpoint of spends) spent.add(outpoint);
      // The change of a payout is no deposit.
      if (isPayout || received.length === 0) return;
      const mined = { height: block.height, time: timeOf(block) };
      deposits.set(CONFIRMING_PREFIX + transaction.id, encodeUncredited(transaction, sumOf(received), mined));
    });
    return { deposits, spent, change };
  }
}
