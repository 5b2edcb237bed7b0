/** The explorer's search: finds a block by its height or hash, a transaction, or an address. */
import { isPruned } from "../../chain/prune/mode.ts";
import type { Chain, ChainEntry } from "../../chain/types.ts";
import type { Mempool } from "../../mempool/types.ts";
import { hashFromText, hashText } from "../../primitives/hash.ts";
import type { FoundView, TransactionView } from "../views.ts";
import { scriptOf } from "./addresses.ts";
import { TransactionViews } from "./transactions.ts";

export class ExplorerSearch {
  readonly #chain: Chain;
  readonly #mempool: Mempool;

  constructor(chain: Chain, mempool: Mempool) {
    this.#chain = chain;
    this.#mempool = mempool;
  }

  block(text: string): ChainEntry | undefined {
    const chain = this.#chain;
    const entry = /^\d{1,9}$/.test(text) ? chain.at(Number(text)) : byHash(text, (hash) => chain.entry(hash));
    return entry && (entry.hasBlock || isPruned(entry)) ? entry : undefined;
  }

  /** A transaction in the mempool. */
  async waiting(text: string): Promise<TransactionView | undefined> {
    const entry = byHash(text, (hash) => this.#mempool.get(hash));
    return entry && (await new TransactionViews(this.#chain).waiting([entry]))[0];
  }

  async transaction(text: string): Promise<TransactionView | undefined> {
    const waiting = await this.waiting(text);
    if (waiting) return waiting;
    const found = await byHash(text, (hash) => this.#chain.transaction(hash));
    return found && (await new TransactionViews(this.#chain).found(found))[0];
  }

  async anything(text: string): Promise<FoundView | undefined> {
    const entry = this.block(text);
    if (entry) return { kind: "block", id: hashText(entry.hash) };
    const transaction = await this.transaction(text);
    if (transaction) return { kind: "transaction", id: transaction.txid };
    return isAddress(text, this.#chain) ? { kind: "address", id: text } : undefined;
  }
}

function byHash<T>(text: string, find: (hash: Buffer) => T): T | undefined {
  const hash = hashFromText(text.toLowerCase());
  return hash && find(hash);
}

function isAddress(text: string, { network }: Chain): boolean {
  try {
    scriptOf(text, network);
    return true;
  } catch {
    return false;
  }
}
