/** Builds the REST API's JSON views of transactions. */
import { addressOfScript } from "../../address/address.ts";
import type { Chain, ChainEntry, Coin, FoundTransaction } from "../../chain/types.ts";
import type { Network } from "../../consensus/params.ts";
import { BlockchainError } from "../../errors.ts";
import type { MempoolEntry } from "../../mempool/types.ts";
import type { Block } from "../../primitives/block.ts";
import { hashText } from "../../primitives/hash.ts";
import { isCoinbase, type Transaction, totalSize, totalValue, txid, txVsize } from "../../primitives/transaction.ts";
import { inSlices, mapNestedSteps, mapSteps, type Steps } from "../../time-slices.ts";
import type { InputView, TransactionView } from "../views.ts";

/** The maximum number of inputs and outputs on a page. More than a block holds, so one transaction always fits. */
const MAX_INPUTS_AND_OUTPUTS = 120_000;
/** The same for the bytes of their outputs' scripts. */
const MAX_PAGE_SCRIPT_BYTES = 8_000_000;

interface Inclusion {
  readonly entry: ChainEntry;
  readonly confirmations: number;
}

/** Builds the views of one response in time slices. Rejects with `bad-request` if their total is too large. */
export class TransactionViews {
  readonly #chain: Chain;
  #inputsAndOutputs = 0;
  #scriptBytes = 0;

  constructor(chain: Chain) {
    this.#chain = chain;
  }

  waiting(entries: readonly MempoolEntry[]): Promise<TransactionView[]> {
    return this.#views(entries.map(({ tx, coins, time }) => ({ tx, coins, time })));
  }

  /** A transaction of the active chain. */
  async found(found: FoundTransaction): Promise<TransactionView[]> {
    const { tx, entry } = found;
    const coins = (await this.#chain.spentBy(found)) ?? [];
    return this.#views([{ tx, coins, time: entry.time, inclusion: inclusionOf(this.#chain, entry) }]);
  }

  /** The transactions of a block at these positions. */
  async confirmed(block: Block, entry: ChainEntry, positions: readonly number[]): Promise<TransactionView[]> {
    const spent = await this.#chain.spent(entry);
    const when = { time: entry.time, inclusion: inclusionOf(this.#chain, entry) };
    return this.#views(
      positions.flatMap((position) => {
        const tx = block.transactions[position];
        return tx ? [{ tx, coins: spent?.[position] ?? [], ...when }] : [];
      }),
    );
  }

  async #views(all: readonly ViewInput[]): Promise<TransactionView[]> {
    for (const { tx } of all) {
      this.#inputsAndOutputs += tx.inputs.length + tx.outputs.length;
      for (const { script } of tx.outputs) this.#scriptBytes += script.length;
    }
    if (this.#inputsAndOutputs > MAX_INPUTS_AND_OUTPUTS || this.#scriptBytes > MAX_PAGE_SCRIPT_BYTES)
      throw new BlockchainError(
        "bad-request",
        `a page has at most ${MAX_INPUTS_AND_OUTPUTS} inputs and outputs, and ${MAX_PAGE_SCRIPT_BYTES} bytes of scripts: ask with a smaller limit`,
      );
    return inSlices(mapNestedSteps(all, (input) => transactionView(this.#chain.network, input)));
  }
}

const inclusionOf = (chain: Chain, entry: ChainEntry): Inclusion => ({
  entry,
  confirmations: chain.isActive(entry) ? chain.tip.height - entry.height + 1 : 0,
});

interface ViewInput {
  readonly tx: Transaction;
  readonly coins: readonly Coin[];
  readonly time: number;
  readonly inclusion?: Inclusion;
}

function* transactionView(network: Network, { tx, coins, time, inclusion }: ViewInput): Steps<TransactionView> {
  const coinbase = isCoinbase(tx);
  const isKnown = !coinbase && coins.length === tx.inputs.length;
  const paid = totalValue(tx.outputs);
  return {
    txid: hashText(txid(tx)),
    block_hash: inclusion ? hashText(inclusion.entry.hash) : null,
    block_height: inclusion?.entry.height ?? null,
    timestamp: time,
    confirmations: inclusion?.confirmations ?? 0,
    coinbase,
    size_bytes: totalSize(tx),
    virtual_size: txVsize(tx),
    fee: isKnown ? totalValue(coins) - paid : null,
    inputs: yield* mapSteps(tx.inputs, ({ prevout }, index): InputView => {
      const coin = coins[index];
      return {
        txid: coinbase ? null : hashText(prevout.hash),
        vout: prevout.index,
        address: (coin && addressOfScript(coin.script, network)) ?? null,
        value: coin?.value ?? null,
      };
    }),
    outputs: yield* mapSteps(tx.outputs, ({ value, script }, n) => ({
      n,
      value,
      address: addressOfScript(script, network) ?? null,
      script: script.toString("hex"),
    })),
  };
}
