/** Selects a wallet's coins for its payments, and builds the transactions. */
import { isTruc } from "../../mempool/policy/truc.ts";
import { type OutPoint, outPointKey, totalValue } from "../../primitives/transaction.ts";
import { eachSteps, filterSteps, mapSteps, type Steps } from "../../time-slices.ts";
import { WalletError } from "../../wallet-error.ts";
import type { WalletConfig, WalletDefaults } from "../config.ts";
import { type ChainInfo, coinStatusOf, depthOf, heightAt, TrustCache } from "../tx-store/balance.ts";
import { isReused, reusedScripts } from "../tx-store/reuse.ts";
import type { TxStore } from "../tx-store/tx-store.ts";
import type { OwnCoin, WalletTx } from "../tx-store/wallet-tx.ts";
import {
  type BuiltTransaction,
  buildTransaction,
  DEFAULT_VERSION,
  type PaymentOutput,
  type SpendableCoin,
} from "./build.ts";
import { inputWeightOf, isLegacy } from "./input-weight.ts";
import { defaultLockTime } from "./lock-time.ts";

/** A tenth of a coin. The same protection against mistyped fees as in Bitcoin Core. */
export const MAX_FEE = 10_000_000;

export interface SpendView {
  readonly config: WalletConfig;
  readonly txStore: TxStore;
  readonly chainInfo: ChainInfo;
  /** Outpoints that the user excluded from spending. */
  readonly locked: ReadonlySet<string>;
  /** Whether coin selection skips addresses that were already spent from (`avoid_reuse`). */
  readonly avoidReuse: boolean;
  /** The fee rate that the user set for all payments. */
  readonly defaultFeeRate: number | undefined;
}

/** Which coins may be selected. */
export interface CoinFilter {
  /** Others' unconfirmed payments too. */
  readonly includeUnsafe?: boolean | undefined;
  readonly minDepth?: number | undefined;
  readonly maxDepth?: number | undefined;
  /** Also coins of addresses that were already spent from, despite `avoidReuse`. */
  readonly includeReused?: boolean | undefined;
  /** The new transaction's version. Unconfirmed coins of version 3 (TRUC) and others don't mix. Default: 2. */
  readonly version?: number | undefined;
}

export interface Plan extends CoinFilter {
  readonly payments: readonly PaymentOutput[];
  readonly feeRate: number;
  readonly replaceable: boolean;
  /** A script for change. It counts as handed out only once a transaction uses it. */
  readonly changeScript: Buffer;
  readonly changeInputWeight: number;
  /** Where the change goes among the outputs. Default: anywhere. */
  readonly changePosition?: number | undefined;
  readonly mustSpend: readonly SpendableCoin[];
  readonly mayAdd: boolean;
  /** Whether a coin may be used. Default: all may. */
  readonly from?: ((coin: OwnCoin) => boolean) | undefined;
  /** Default: see lock-time.ts. */
  readonly lockTime?: number | undefined;
}

/** Confirmed, mature coins and our own change, except locked and unsolvable coins. Of old rewards, only some. */
export function spendableCoins(view: Omit<SpendView, "config">, filter: CoinFilter = {}): Steps<OwnCoin[]> {
  const { txStore, chainInfo, locked } = view;
  const { minDepth = 0, maxDepth = Number.POSITIVE_INFINITY, version = DEFAULT_VERSION } = filter;
  const trust = new TrustCache(txStore, chainInfo);
  const reused = view.avoidReuse && !filter.includeReused ? reusedScripts(txStore) : undefined;
  function* coins(): Iterable<OwnCoin> {
    yield* txStore.oldRewards.candidates(heightAt(maxDepth, chainInfo), locked);
    yield* txStore.unspentCoins();
  }
  return filterSteps(coins(), (coin) => {
    if (locked.has(coin.outpoint) || (reused && isReused(reused, coin))) return false;
    const depth = depthOf(coin.wtx, chainInfo);
    if (depth < minDepth || depth > maxDepth || inputWeightOf(coin.credit.owner) === undefined) return false;
    const { block, transaction } = coin.wtx;
    if (!block && transaction && isTruc(transaction) !== isTruc({ version })) return false;
    const status = coinStatusOf(txStore, coin, chainInfo, trust);
    return status === "confirmed" || status === "change" || (status === "pending" && filter.includeUnsafe === true);
  });
}

export const spendableOf = ({ wtx, credit }: OwnCoin): SpendableCoin => ({
  outpoint: { hash: wtx.txid, index: credit.vout },
  value: credit.value,
  script: credit.owner.script,
  weight: inputWeightOf(credit.owner) ?? unsolvable({ hash: wtx.txid, index: credit.vout }),
  isLegacy: isLegacy(credit.owner),
});

export function unsolvable({ hash, index }: OutPoint): never {
  const short = Buffer.from(hash).reverse().toString("hex").slice(0, 10);
  throw new WalletError("unfundable", `Not solvable pre-selected input COutPoint(${short}, ${index})`);
}

/**
 * Coin selection runs in stages, each allowing a larger fraction of the mempool's ancestor and descendant limits. So
 * confirmed coins are tried first, payments seldom depend on others, and later ones stay within the limits.
 */
const STAGE_LIMITS = [0, 1 / 8, 1 / 4, 1 / 2, 1];

/** The coins that each stage may use. Each stage includes the coins of the one before. */
type Stages = readonly (readonly OwnCoin[])[];

function* stagesOf({ config }: SpendView, coins: readonly OwnCoin[]): Steps<Stages> {
  const known = new Map<WalletTx, number>();
  const chainLimitShare = (wtx: WalletTx): number => {
    if (wtx.block) return 0;
    if (!known.has(wtx)) known.set(wtx, config.pool.chainLimitShare(wtx.txid));
    return known.get(wtx)!;
  };
  const stageLimits = config.rejectsLongChains === false ? [...STAGE_LIMITS, Number.POSITIVE_INFINITY] : STAGE_LIMITS;
  const stages = stageLimits.map((): OwnCoin[] => []);
  yield* eachSteps(coins, (coin) => {
    for (const [at, limit] of stageLimits.entries()) if (chainLimitShare(coin.wtx) <= limit) stages[at]!.push(coin);
  });
  return stages.filter((stage, at) => at === 0 || stage.length > stages[at - 1]!.length);
}

/** Builds a payment, from confirmed coins if they suffice. Throws `insufficient`, `bad-amount` or `unfundable`. */
export function* planTransaction(view: SpendView, plan: Plan): Steps<BuiltTransaction> {
  const chosen = new Set(plan.mustSpend.map(({ outpoint }) => outPointKey(outpoint)));
  const isFree = ({ outpoint }: OwnCoin): boolean => !chosen.has(outpoint);
  const all = plan.mayAdd
    ? yield* filterSteps(yield* spendableCoins(view, plan), (coin) => isFree(coin) && (plan.from?.(coin) ?? true))
    : [];
  const stages = yield* stagesOf(view, all);
  try {
    return yield* planFrom(view, plan, stages);
  } catch (error) {
    const wouldSuffice = sumOf(all) >= totalValue(plan.payments);
    if (!isInsufficient(error) || stages.at(-1)?.length === all.length || !wouldSuffice) throw error;
    throw new WalletError(
      "unfundable",
      "Unconfirmed UTXOs are available, but spending them creates a chain of transactions that will be rejected by the mempool",
    );
  }
}

const sumOf = (coins: readonly OwnCoin[]): number => coins.reduce((sum, { credit }) => sum + credit.value, 0);

const isInsufficient = (error: unknown): boolean => error instanceof WalletError && error.code === "insufficient";

/** Avoids partial spends ("APS") of an address's coins if configured, or if that costs at most `maxApsFee` more. */
function* planFrom(view: SpendView, plan: Plan, stages: Stages): Steps<BuiltTransaction> {
  const { avoidPartialSpends, maxApsFee = 0 } = view.config;
  if (view.avoidReuse || avoidPartialSpends) return yield* buildInStages(view, plan, stages, true);
  const built = yield* buildInStages(view, plan, stages, false);
  if (maxApsFee < 0 || !(yield* splitsAddress(built, stages.at(-1) ?? []))) return built;
  const together = yield* attempt(buildInStages(view, plan, stages, true), (error) => error instanceof WalletError);
  return together && together.fee <= built.fee + maxApsFee ? together : built;
}

/** Whether coins are left behind at an address that this spends from. */
function* splitsAddress({ coins }: BuiltTransaction, all: readonly OwnCoin[]): Steps<boolean> {
  const spent = new Set(coins.map(({ outpoint }) => outPointKey(outpoint)));
  const scripts = new Set(coins.map(({ script }) => script.toString("latin1")));
  for (const { outpoint, credit } of all) {
    if (!spent.has(outpoint) && scripts.has(credit.owner.script.toString("latin1"))) return true;
    yield;
  }
  return false;
}

/** Builds the payment from the first stage that is sufficient. */
function* buildInStages(
  view: SpendView,
  plan: Plan,
  stages: Stages,
  avoidPartialSpends: boolean,
): Steps<BuiltTransaction> {
  for (const coins of stages.slice(0, -1)) {
    const built = yield* attempt(build(view, plan, coins, avoidPartialSpends), isInsufficient);
    if (built) return built;
  }
  return yield* build(view, plan, stages.at(-1) ?? [], avoidPartialSpends);
}

/** Undefined after an expected error. */
function* attempt(
  work: Steps<BuiltTransaction>,
  isExpected: (error: unknown) => boolean,
): Steps<BuiltTransaction | undefined> {
  try {
    return yield* work;
  } catch (error) {
    if (isExpected(error)) return undefined;
    throw error;
  }
}

function* build(
  view: SpendView,
  plan: Plan,
  coins: readonly OwnCoin[],
  avoidPartialSpends: boolean,
): Steps<BuiltTransaction> {
  const built = yield* buildTransaction({
    ...plan,
    maySpend: yield* mapSteps(coins, spendableOf),
    avoidPartialSpends,
    ancestorFee: ancestorFee(view.config, plan.feeRate, plan.mustSpend),
    lockTime: plan.lockTime ?? defaultLockTime(view),
    random: view.config.random!,
  });
  return checkedFee(built, view.config);
}

/** Returns a function that gives the extra fee to lift the coins' unconfirmed ancestors to the fee rate (CPFP). */
export function ancestorFee(
  { pool }: Pick<WalletConfig, "pool">,
  feeRate: number,
  mustSpend: readonly SpendableCoin[],
): (coins: readonly SpendableCoin[]) => number {
  const outpoints = (coins: readonly SpendableCoin[]): OutPoint[] => coins.map(({ outpoint }) => outpoint);
  const bumpFeeOf = pool.bumpFee(feeRate, outpoints(mustSpend));
  return (coins) => bumpFeeOf(outpoints(coins));
}

export function checkedFee<T extends Pick<BuiltTransaction, "fee">>(
  built: T,
  { highestFee = MAX_FEE }: Pick<WalletDefaults, "highestFee">,
): T {
  if (built.fee <= highestFee) return built;
  throw new WalletError("unfundable", "Fee exceeds maximum configured by user (e.g. -maxtxfee, maxfeerate)");
}
