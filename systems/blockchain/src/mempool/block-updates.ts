/**
 * What a block does to the mempool, in three parts (see `chain/followers.ts`). `prepare` does the costly work while
 * readers still see the old tip. `connected` or `disconnected` changes what they see, synchronously. `cleanUp` does
 * what is left.
 *
 * The pool takes and loses transactions while a block is prepared, so nothing that is prepared depends on its content.
 */
import type { ChainEvent, TipChange } from "../chain/types.ts";
import type { Block } from "../primitives/block.ts";
import { hashKey } from "../primitives/hash.ts";
import { outPointKey, type Transaction, txid } from "../primitives/transaction.ts";
import { eachSteps, runToEnd, type Steps } from "../time-slices.ts";
import { Admission, type AdmissionDependencies } from "./admission.ts";
import type { FeeEstimator } from "./fees/estimator.ts";
import type { PoolEntry } from "./graph/entry.ts";
import { PoolGraph } from "./graph/graph.ts";
import type { Orphans } from "./orphans.ts";
import type { MempoolEvent, RemovalReason } from "./types.ts";

export interface BlockUpdatesDependencies {
  readonly admission: AdmissionDependencies;
  readonly graph: PoolGraph;
  readonly estimator: FeeEstimator;
  readonly orphans: Orphans;
  /** Fee deltas, by key of the transaction id. */
  readonly deltas: Map<string, number>;
  readonly notify: (event: MempoolEvent) => void;
}

/** A transaction's id and the outputs that it spends, as keys of maps. */
interface TransactionKeys {
  readonly key: string;
  readonly spends: readonly string[];
}

/** What becomes of a disconnected block's transactions. */
interface Returning {
  /** Staged in the graph, parents first. */
  readonly entries: readonly PoolEntry[];
  /** The coinbase, and the transactions that the pool refuses. */
  readonly dropped: readonly Transaction[];
}

export class BlockUpdates {
  readonly #deps: BlockUpdatesDependencies;
  #connecting: { readonly block: Block; readonly keys: readonly TransactionKeys[] } | undefined;
  #disconnecting: (Returning & { readonly block: Block }) | undefined;
  /** Connected blocks that the fee estimator has yet to count. */
  readonly #uncounted: { readonly height: number; readonly keys: readonly TransactionKeys[] }[] = [];

  constructor(deps: BlockUpdatesDependencies) {
    this.#deps = deps;
  }

  *prepare(change: TipChange): Steps<void> {
    const { block } = change;
    if (change.kind === "disconnected") this.#disconnecting = { block, ...(yield* this.#stage(change)) };
    else if (!this.#isEmpty) this.#connecting = { block, keys: yield* keysOf(block) };
  }

  /** Removes the block's transactions and those that conflict with them. Returns how many orphans were dropped. */
  connected({ block, height }: ChainEvent): number {
    const { graph, deltas, orphans } = this.#deps;
    const prepared = this.#connecting?.block === block ? this.#connecting.keys : undefined;
    const keys = this.#isEmpty ? [] : (prepared ?? runToEnd(keysOf(block)));
    for (const { key, spends } of keys) {
      const entry = graph.byKey(key);
      if (entry) this.#withdraw(entry, "block");
      else this.#withdrawSpenders(spends, "conflict");
      deltas.delete(key);
    }
    graph.unlinkWithdrawn();
    this.#uncounted.push({ height, keys });
    return orphans.forgetSpenders(keys);
  }

  /** Returns the block's transactions to the pool, and removes what spends from those that don't return. */
  disconnected(event: ChainEvent): void {
    const { graph, deltas, notify } = this.#deps;
    const prepared = this.#disconnecting?.block === event.block ? this.#disconnecting : undefined;
    const { entries, dropped } = prepared ?? runToEnd(this.#stage(event));
    for (const tx of dropped) this.#withdrawSpenders(outputKeysOf(tx), "reorganisation");
    graph.unlinkWithdrawn();
    graph.publishStaged();
    for (const entry of entries) {
      const unappliedDelta = (deltas.get(entry.key) ?? 0) - entry.feeDelta;
      if (unappliedDelta !== 0) graph.prioritise(entry, unappliedDelta);
      notify({ kind: "added", entry, isReturning: true });
    }
  }

  /** Also forgets what was prepared for a block that the chain could not write. */
  *cleanUp(): Steps<void> {
    const { graph, estimator } = this.#deps;
    this.#connecting = this.#disconnecting = undefined;
    graph.discardStaged();
    yield* graph.cleanUp();
    for (const { height, keys } of this.#uncounted.splice(0)) {
      yield;
      estimator.block(
        height,
        keys.map(({ key }) => key),
      );
    }
  }

  /** If true, a connected block changes nothing here, as during the initial sync. */
  get #isEmpty(): boolean {
    const { graph, deltas, orphans } = this.#deps;
    return graph.size + deltas.size + orphans.size === 0;
  }

  #withdraw(entry: PoolEntry, reason: RemovalReason): void {
    const { graph, estimator, notify } = this.#deps;
    graph.withdraw(entry);
    if (reason !== "block") estimator.removed(entry.key);
    notify({ kind: "removed", entry, reason });
  }

  /** Removes the transactions that spend these outpoints, and their descendants, children before parents. */
  #withdrawSpenders(outpoints: readonly string[], reason: RemovalReason): void {
    const { graph } = this.#deps;
    const spenders = outpoints.flatMap((outpoint) => graph.spenderByKey(outpoint) ?? []);
    if (spenders.length > 0) for (const entry of graph.descendantsFirst(spenders)) this.#withdraw(entry, reason);
  }

  /**
   * The scripts were valid in the block, so neither they nor the fees are checked again. The transactions' ancestors
   * are all in the block, so the ancestor and descendant limits are checked in a graph of their own.
   */
  *#stage({ block, spent, height }: TipChange): Steps<Returning> {
    this.#deps.graph.discardStaged();
    const blockGraph = new PoolGraph();
    const admission = new Admission({ ...this.#deps.admission, graph: blockGraph });
    const entries: PoolEntry[] = [];
    const dropped: Transaction[] = [];
    for (const [position, tx] of block.transactions.entries()) {
      const coins = spent[position] ?? [];
      // False for the coinbase, and for a transaction whose parent in this block was dropped.
      const hasInputs =
        position > 0 && tx.inputs.every(({ prevout }, i) => coins[i]!.height < height || blockGraph.get(prevout.hash));
      const entry = hasInputs ? admission.entryOf(tx, coins, { returningFrom: height }) : undefined;
      if (!entry || "ok" in entry || admission.exceededChainLimit(entry)) dropped.push(tx);
      else {
        blockGraph.add(entry);
        entries.push(entry);
      }
      yield;
    }
    yield* eachSteps(entries, (entry) => this.#deps.graph.stage(entry));
    return { entries, dropped };
  }
}

function* keysOf({ transactions }: Block): Steps<TransactionKeys[]> {
  const all: TransactionKeys[] = [];
  yield* eachSteps(transactions, (tx) => {
    all.push({ key: hashKey(txid(tx)), spends: tx.inputs.map(({ prevout }) => outPointKey(prevout)) });
  });
  return all;
}

const outputKeysOf = (tx: Transaction): string[] =>
  tx.outputs.map((_, index) => outPointKey({ hash: txid(tx), index }));
