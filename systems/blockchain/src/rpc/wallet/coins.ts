/** JSON-RPC methods that list and lock a wallet's coins. */
import { withChecksum } from "../../address/descriptor.ts";
import { hashFromText, hashText } from "../../primitives/hash.ts";
import { mapSteps, type Steps } from "../../time-slices.ts";
import type { Wallet } from "../../wallet/api.ts";
import { readWallet } from "../../wallet/reading.ts";
import type { Coin, PayeeFilter, ScriptInfo } from "../../wallet/types.ts";
import type { RpcContext, RpcMethod } from "../context.ts";
import { RpcError } from "../errors.ts";
import { lazyList } from "../lazy.ts";
import { optional, param, withDefault, withFields } from "../method.ts";
import { satoshis } from "../values.ts";
import { coins } from "../views/numbers.ts";
import { scriptOfText, slicedWalletMethod, walletMethod } from "./common.ts";
import { readOptions } from "./options.ts";

const amount = optional(param.amount("an amount in BTC"));

const queryOptions = {
  minimumAmount: amount,
  maximumAmount: amount,
  minimumSumAmount: amount,
  maximumCount: optional(param.integer("how many at most", 0)),
  include_immature_coinbase: withDefault(param.boolean("block rewards that are not mature yet too"), false),
};
const queryNames = Object.keys(queryOptions);

/** The views are built lazily, since each derives its keys. Their mempool data is copied now, before it changes. */
function* coinViews(wallet: Wallet, found: readonly Coin[], { mempool }: RpcContext): Steps<unknown> {
  const { avoidReuse } = wallet.info();
  const ancestries = yield* mapSteps(found, ({ depth, txid }) => {
    const entry = depth === 0 ? mempool.get(hashFromText(txid)!) : undefined;
    return entry && ancestry(entry);
  });
  return lazyList(found, (coin, at) => coinView(coin, wallet.script(coin.script), ancestries[at], avoidReuse));
}

function coinView(
  coin: Coin,
  scriptInfo: ScriptInfo | undefined,
  ancestors: object | undefined,
  avoidReuse: boolean,
): object {
  const { solution, descriptor } = scriptInfo ?? {};
  const { redeemScript, witnessScript } = solution ?? {};
  return {
    txid: coin.txid,
    vout: coin.vout,
    ...(coin.address !== undefined && { address: coin.address }),
    ...(!coin.change && { label: coin.label ?? "" }),
    ...(redeemScript && { redeemScript: redeemScript.toString("hex") }),
    ...(witnessScript && { witnessScript: witnessScript.toString("hex") }),
    scriptPubKey: coin.script.toString("hex"),
    amount: coins(coin.value),
    confirmations: coin.depth,
    ...ancestors,
    spendable: true,
    solvable: coin.solvable,
    ...(descriptor !== undefined && { desc: withChecksum(descriptor) }),
    parent_descs: scriptInfo ? [scriptInfo.parent] : [],
    ...(avoidReuse && { reused: coin.reused }),
    safe: coin.spendable || coin.depth > 0,
  };
}

const ancestry = ({ ancestors }: NonNullable<ReturnType<RpcContext["mempool"]["get"]>>) => ({
  ancestorcount: ancestors.count,
  ancestorsize: ancestors.vsize,
  ancestorfees: ancestors.fees,
});

/** Throws RpcError if an address is invalid or occurs twice. */
function* scriptsOf(addresses: readonly string[], network: RpcContext["chain"]["network"]): Steps<ReadonlySet<string>> {
  const scripts = new Set<string>();
  for (const address of addresses) {
    const script = scriptOfText(address, network, `Invalid Bitcoin address: ${address}`).toString("hex");
    if (scripts.has(script))
      throw new RpcError("invalidParameter", `Invalid parameter, duplicated address: ${address}`);
    scripts.add(script);
    yield;
  }
  return scripts;
}

/** The first coins that together are worth at least this much. */
function firstReachingSum(found: readonly Coin[], min = Number.POSITIVE_INFINITY): readonly Coin[] {
  let sum = 0;
  const taken: Coin[] = [];
  for (const coin of found) {
    taken.push(coin);
    sum += coin.value;
    if (sum >= min) break;
  }
  return taken;
}

const MAX_VOUT = 0xffffffff;

interface Outpoint {
  readonly txid: string;
  readonly vout: number;
}

/** Reads coins given as `txid` and `vout`, and checks that they can be locked or unlocked. */
function* chosenCoins(
  wallet: Wallet,
  given: readonly Readonly<Record<string, unknown>>[],
  unlock: boolean,
  persistent: boolean,
): Steps<Outpoint[]> {
  const refuse = (why: string): never => {
    throw new RpcError("invalidParameter", `Invalid parameter, ${why}`);
  };
  return yield* mapSteps(given, (outpoint) => {
    const hash = param.hash("").read(outpoint["txid"], "txid");
    const txid = hashText(hash);
    const vout = param.integer("").read(outpoint["vout"], "vout");
    if (vout < 0) return refuse("vout cannot be negative");
    const coin = vout <= MAX_VOUT ? wallet.coin({ hash, index: vout }) : undefined;
    if (!coin) {
      const transaction = wallet.transaction(txid);
      if (!transaction) return refuse("unknown transaction");
      return refuse(vout < transaction.outputs ? "expected unspent output" : "vout index out of bounds");
    }
    if (unlock && !coin.locked) return refuse("expected locked output");
    if (!unlock && coin.locked && !persistent) return refuse("output already locked");
    return { txid, vout };
  });
}

function* lockedCoins(wallet: Wallet): Steps<Outpoint[]> {
  return (yield* wallet.lockedCoins()).map(({ txid, vout }) => ({ txid, vout }));
}

export const coinMethods: readonly RpcMethod[] = [
  slicedWalletMethod(
    "listunspent",
    "the wallet's unspent outputs",
    {
      minconf: withDefault(param.integer("confirmations at least"), 1),
      maxconf: withDefault(param.integer("confirmations at most"), 9_999_999),
      addresses: optional(param.list("of these addresses only", param.string("an address"))),
      include_unsafe: withDefault(param.boolean("others' unconfirmed payments too"), true),
      query_options: withFields(withDefault(param.object(queryNames.join(", ")), {}), queryNames),
    },
    function* (wallet, values, context) {
      const query = readOptions(values.query_options, queryOptions);
      const limit = (given: number | undefined): number | undefined => (given === undefined ? given : satoshis(given));
      const [low = 0, high = Number.POSITIVE_INFINITY] = [limit(query.minimumAmount), limit(query.maximumAmount)];
      const scripts = values.addresses?.length ? yield* scriptsOf(values.addresses, context.chain.network) : undefined;
      const isImmature = (coin: Coin): boolean => coin.coinbase && !coin.spendable && !coin.locked;
      // As in Bitcoin Core, `maximumCount` and `minimumSumAmount` apply before the addresses do.
      const isLimited = Boolean(query.maximumCount) || query.minimumSumAmount !== undefined;
      const payees: PayeeFilter = ({ script }) => isLimited || (scripts?.has(script.toString("hex")) ?? true);
      const found = (yield* wallet.coins({ minDepth: values.minconf, maxDepth: values.maxconf, payees }))
        .filter((coin) => !coin.locked && (query.include_immature_coinbase || !isImmature(coin)))
        .filter(({ depth, spendable }) => values.include_unsafe || spendable || depth > 0)
        .filter(({ depth }) => depth >= values.minconf && depth <= values.maxconf)
        .filter(({ value }) => value >= low && value <= high);
      const listed = firstReachingSum(found, limit(query.minimumSumAmount))
        .slice(0, query.maximumCount || undefined)
        .filter(({ script }) => scripts === undefined || scripts.has(script.toString("hex")));
      return yield* coinViews(wallet, listed, context);
    },
  ),
  walletMethod(
    "lockunspent",
    "locks or unlocks outputs for coin selection",
    {
      unlock: param.boolean("true to let them be chosen again"),
      transactions: optional(
        param.list("coins; all locked ones when unlocking without", param.object("txid and vout")),
      ),
      persistent: optional(param.boolean("false: only until a restart")),
    },
    async (wallet, { transactions, unlock, persistent = wallet.persistsCoinLocks }, _, { signal }) => {
      if (transactions === undefined && !unlock) return true;
      // Reading yields. Nobody else may take a coin between its check and its lock.
      await wallet.betweenPayments(async () => {
        if (!transactions) return wallet.unlockAllCoins();
        const chosen = await readWallet(wallet, signal, () => chosenCoins(wallet, transactions, unlock, persistent));
        await wallet.lockCoins(chosen, !unlock, persistent);
      });
      return true;
    },
  ),
  slicedWalletMethod("listlockunspent", "the outputs locked with lockunspent", {}, lockedCoins),
];
