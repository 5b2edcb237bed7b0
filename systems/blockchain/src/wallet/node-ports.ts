/** Adapts the node's `Chain` and `Mempool` to `WalletChain` and `WalletPool`, the interfaces that wallets use. */
import type { BlockHolder, Chain, Page, PageOptions, ScriptSummary } from "../chain/types.ts";
import { bumpFee } from "../mempool/fees/ancestors.ts";
import type { Mempool } from "../mempool/types.ts";
import { outPointKey, txid as txidOf } from "../primitives/transaction.ts";
import { WalletError } from "../wallet-error.ts";
import type { Wallets } from "./api.ts";
import type { ConfirmedTransaction, WalletChain, WalletPool } from "./ports.ts";

const PAGE_SIZE = 1_000;
/** Converts the mempool's rates, which are per 1000 virtual bytes. */
const perByte = (feeRate: number): number => feeRate / 1_000;
/** One coin per 1000 virtual bytes. Nobody pays more on purpose. */
const MAX_FEE_RATE = 100_000_000;

export function walletChain(chain: Chain): WalletChain {
  return {
    tip: () => chain.tip,
    subscribe: (listener) => chain.subscribe(listener),
    beforeBlock: (prepare) => chain.follow({ prepare: ({ block }) => prepare(block) }),
    transaction: async (txid) => (await chain.transaction(txid))?.tx,
    historyOf: (script, fromHeight) => historyOf(chain, script, fromHeight),
    isUsed: (script) => isUsed(chain.scriptSummary(script)),
    requireHistory: async (script, fromHeight) => {
      if (chain.snapshot.isAssumed(script)) throw notChecked(chain);
      if (await lacksHistory(chain, script, fromHeight)) throw prunedError();
    },
    historyMatchesCoins: (script, fromHeight) => historyMatchesCoins(chain, script, fromHeight),
    heightSince: (seconds) => chain.heightSince(seconds),
    rewards: {
      index: chain.rewards,
      paymentsOf: async function* (script, first, last) {
        for await (const txid of chain.rewards.othersOf(script, first, last)) yield* await confirmedOf(chain, txid);
      },
    },
  };
}

const isUsed = ({ transactionCount, coinCount }: ScriptSummary): boolean => transactionCount > 0 || coinCount > 0;

/** What pruning must keep for the wallets: all blocks during a scan, otherwise only the wallets' own transactions. */
export const walletBlocks = (wallets: Wallets): BlockHolder => ({
  neededFrom: () => (wallets.isReading ? 0 : Number.POSITIVE_INFINITY),
  keeps: (script) => wallets.owns(script),
  watched: () => wallets.inputsOfUnconfirmed(),
});

/** The first sentence is that of Bitcoin Core. */
const prunedError = (): WalletError =>
  new WalletError(
    "pruned",
    "Can't rescan beyond pruned data. This node has pruned blocks with payments of the wallet. Its coins are safe, and " +
      "nothing was changed. Use the wallet on a node that keeps all blocks, or delete this node's chain and start it " +
      "with PRUNE=0: it then fetches all blocks again.",
  );

const notChecked = ({ snapshot: { backgroundValidation } }: Chain): WalletError =>
  new WalletError(
    "scanning",
    `The wallet has payments from before this node's snapshot. It is loaded once their blocks are checked: ` +
      `${backgroundValidation?.checked.height ?? 0} of ${backgroundValidation?.base.height ?? 0} are.`,
  );

/** Whether pruning has removed transactions of the script: its summary then counts more than its history lists. */
async function lacksHistory(chain: Chain, script: Buffer, fromHeight: number): Promise<boolean> {
  if (fromHeight > chain.pruning.last) return false;
  for (;;) {
    const { tip } = chain;
    const { transactionCount } = chain.scriptSummary(script);
    if (transactionCount === 0) return false;
    let known = 0;
    for await (const items of historyPages(chain, script)) known += items.length;
    if (known >= transactionCount) return false;
    // A reorganisation may have removed transactions meanwhile.
    if (tip === chain.tip) return true;
  }
}

async function historyMatchesCoins(chain: Chain, script: Buffer, fromHeight: number): Promise<boolean> {
  for (;;) {
    const { tip } = chain;
    const expected = await unspentInHistory(chain, script, fromHeight);
    const found: string[] = [];
    for await (const items of pagesOf((options) => chain.scriptCoins(script, options)))
      for (const { outpoint, coin } of items) if (coin.height >= fromHeight) found.push(outPointKey(outpoint));
    if (found.length === expected.size && found.every((key) => expected.has(key))) return true;
    // A new block may have changed the coins meanwhile.
    if (tip === chain.tip) return false;
  }
}

async function unspentInHistory(chain: Chain, script: Buffer, fromHeight: number): Promise<ReadonlySet<string>> {
  const [paid, spent] = [new Set<string>(), new Set<string>()];
  for await (const { transaction } of historyOf(chain, script, fromHeight)) {
    for (const { prevout } of transaction.inputs) spent.add(outPointKey(prevout));
    for (const [index, output] of transaction.outputs.entries())
      if (output.script.equals(script)) paid.add(outPointKey({ hash: txidOf(transaction), index }));
  }
  for (const key of spent) paid.delete(key);
  return paid;
}

const historyPages = (chain: Chain, script: Buffer, fromHeight = 0) =>
  pagesOf((options) => chain.scriptHistory(script, { ...options, fromHeight }));

async function* pagesOf<T>(read: (options: PageOptions) => Promise<Page<T>>): AsyncGenerator<readonly T[]> {
  let cursor: string | undefined;
  do {
    const page = await read({ limit: PAGE_SIZE, ...(cursor === undefined ? {} : { cursor }) });
    yield page.items;
    cursor = page.cursor;
  } while (cursor !== undefined);
}

async function* historyOf(chain: Chain, script: Buffer, fromHeight: number): AsyncGenerator<ConfirmedTransaction> {
  if (fromHeight > chain.tip.height) return;
  for await (const items of historyPages(chain, script, Math.max(0, fromHeight)))
    for (const { txid } of items) yield* await confirmedOf(chain, txid);
}

/** Empty if the transaction's block has left the chain meanwhile. An event reports that. */
async function confirmedOf(chain: Chain, txid: Buffer): Promise<readonly ConfirmedTransaction[]> {
  const found = await chain.transaction(txid);
  if (!found) return [];
  const { tx, entry, position } = found;
  return [{ transaction: tx, height: entry.height, blockHash: entry.hash, blockTime: entry.time, index: position }];
}

/** Reject reasons that are only temporary. The wallet may keep such a payment and rebroadcast it later. */
const TOO_EARLY = "non-final";
const TOO_LONG_CHAIN = "too-long-mempool-chain";

/** With `rejectsLongChains`, a payment that exceeds the mempool's ancestor or descendant limits is an error. */
export function walletPool(mempool: Mempool, rejectsLongChains = true): WalletPool {
  return {
    transactions: function* () {
      for (const { tx } of mempool.entries()) yield tx;
    },
    subscribe: (listener) =>
      mempool.subscribe((event) => {
        const transaction = event.entry.tx;
        listener(
          event.kind === "added"
            ? { kind: "added", transaction }
            : { kind: "removed", transaction, reason: event.reason },
        );
      }),
    submit: async (transaction) => {
      const result = await mempool.submit(transaction, { maxFeeRate: MAX_FEE_RATE, keepOrphan: false });
      if (result.ok || result.reason === TOO_EARLY) return;
      const isTooLong = result.reason === TOO_LONG_CHAIN;
      if (isTooLong && !rejectsLongChains) return;
      const detail = result.kind === "rejected" && result.detail !== "" ? `: ${result.detail}` : "";
      throw new WalletError(isTooLong ? "unfundable" : "rejected", `${result.reason}${detail}`);
    },
    feeRate: (confirmationTarget) => {
      const { feeRate } = mempool.estimateFee(confirmationTarget);
      return feeRate === undefined ? undefined : perByte(feeRate);
    },
    minimumFeeRate: () => perByte(mempool.info().minFeeRate),
    bumpFee: (feeRate, spent) => bumpFee(mempool, feeRate, spent),
    chainLimitShare: (txid) => chainLimitShare(mempool, txid),
  };
}

function chainLimitShare(mempool: Mempool, txid: Buffer): number {
  const entry = mempool.get(txid);
  if (!entry) return 0;
  const { maxAncestors, maxDescendants } = mempool.info();
  const withAncestors = [entry, ...mempool.ancestorsOf(entry)];
  const descendants = Math.max(...withAncestors.map((one) => one.descendants.count));
  return Math.max((entry.ancestors.count + 1) / maxAncestors, (descendants + 1) / maxDescendants);
}
