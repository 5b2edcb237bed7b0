/**
 * Forwards unswept coins (`unswept.ts`) to the vault, or refunds those for which the operator has given an order. The
 * leader looks at each coin once for each block of Bitcoin, and at a few in each round, so that payouts go on meanwhile.
 */
import { fromHex } from "@coracle/evm";
import { parseOutpoint } from "../../bitcoin/block.ts";
import { type FeeMarket, targetRate } from "../../fees/rate.ts";
import { CONFIRMATION_TARGET, OVERDUE_BLOCKS } from "../../fees/wait.ts";
import { recordNames, textIn } from "../../records/names.ts";
import type { RecentBlocks } from "../blocks/recent-blocks.ts";
import { type BridgeContext, commit, vaultsOf } from "../context.ts";
import { addUnswept, decodeUnswept, type UnsweptCoin, unspentUnswept, unsweptAt } from "../deposits/unswept.ts";
import { coinAt } from "../ledger/coins.ts";
import { Draft } from "../ledger/draft.ts";
import { scannedHeight } from "../ledger/payout.ts";
import { activeScript, type CoinSource, type Vault, vaultWith } from "../ledger/vaults.ts";
import { report } from "../problems.ts";
import { bid, broadcast, FEE_TOO_HIGH, type Setback } from "./bid.ts";
import { forwardedAmount, isReached, planCoinRefund, planForward, type SweepInput } from "./sweep-plan.ts";

const BIDS_PER_ROUND = 8;
const FOUND_PER_ROUND = 100;
const COINBASE_MATURITY = 100;
/** Signers read Bitcoin on their own, and may lag. So a pass is repeated this often after their refusal. */
const RETRIES = 2;
/** Anybody can make a payment that can't be forwarded. It takes this many satoshis to fail `health` with one. */
const MIN_ALARM_SATOSHIS = 100_000;

/** One look at all coins. */
interface Pass {
  readonly tip: string;
  readonly height: number;
  /** The next one comes last. */
  readonly queue: UnsweptCoin[];
  readonly retries: number;
  /** The vaults whose signers have refused a forward. They are not asked again: each refusal may take a timeout. */
  readonly refusing: Map<Vault, Setback>;
  market?: FeeMarket;
  problem?: string | undefined;
}

/** Why a coin waits. `isOurs` if the bridge should have spent it: no stranger can bring that about. */
interface Delay {
  readonly text: string;
  readonly isOurs?: boolean;
}

type Recent = Pick<RecentBlocks, "isSpent" | "tip">;

export class Sweeper {
  readonly #context: BridgeContext;
  readonly #recentBlocks: Recent;
  #pass: Pass | undefined;
  #bidsLeft = 0;
  /** The coins that signers have refused to forward, the latest last. */
  #refused = new Set<string>();

  constructor(context: BridgeContext, recentBlocks: Recent) {
    this.#context = context;
    this.#recentBlocks = recentBlocks;
  }

  /** Call this only when all blocks of Bitcoin have been read. Resolves with true if the next round need not wait. */
  async round(): Promise<boolean> {
    if (await this.#adoptFound()) this.#pass = undefined;
    const pass = await this.#currentPass();
    if (!pass) return false;
    for (this.#bidsLeft = BIDS_PER_ROUND; this.#bidsLeft > 0 && pass.queue.length > 0; await this.#context.yieldNow()) {
      const problem = await this.#review(pass, pass.queue.pop() as UnsweptCoin);
      pass.problem ??= problem;
    }
    if (pass.problem || pass.queue.length === 0) await report(this.#context, "forward", pass.problem);
    return pass.queue.length > 0;
  }

  /** Undefined if this block's work is done. Coins that the signers have refused come last, and take turns. */
  async #currentPass(): Promise<Pass | undefined> {
    const [{ records, yieldNow }, { tip }, last] = [this.#context, this.#recentBlocks, this.#pass];
    if (last?.queue.length) return last;
    const retries = last?.tip === tip.hash ? last.retries + 1 : 0;
    if (retries > (last?.refusing.size ? RETRIES : 0)) return undefined;
    const coins = new Map((await unspentUnswept(records, yieldNow)).map((coin) => [coin.outpoint, coin]));
    const refused = [...this.#refused].flatMap((outpoint) => coins.get(outpoint) ?? []);
    this.#refused = new Set(refused.map(({ outpoint }) => outpoint));
    const queue = [...coins.values()]
      .filter(({ outpoint }) => !this.#refused.has(outpoint))
      .concat(refused)
      .reverse();
    this.#pass = { tip: tip.hash, height: tip.height, queue, retries, refusing: new Map() };
    return this.#pass;
  }

  /** Resolves with what should fail `health`. */
  async #review(pass: Pass, coin: UnsweptCoin): Promise<string | undefined> {
    const { records, confirmations } = this.#context;
    const { outpoint, to, height, isCoinbase } = coin;
    const address = textIn(records, recordNames.refundOrder(outpoint));
    const age = pass.height - height - (isCoinbase ? COINBASE_MATURITY : 0);
    const isGone = this.#recentBlocks.isSpent(outpoint) || unsweptAt(records, outpoint)?.spentBy;
    if ((!to && !address) || age < 0 || isGone || coinAt(records, outpoint)) return undefined;
    const delay = await this.#sweep(pass, coin, address);
    const isOverdue = age >= confirmations + OVERDUE_BLOCKS && isLarge(coin);
    if (!delay.isOurs && !isOverdue) return undefined;
    return `${outpoint} is not ${address ? "refunded" : "forwarded"}: ${delay.text}`;
  }

  async #sweep(pass: Pass, coin: UnsweptCoin, address: string | undefined): Promise<Delay> {
    const { records, wallet, bitcoin, maxFeeRate, isUpgrading } = this.#context;
    const { outpoint, height } = coin;
    const vaults = vaultsOf(this.#context);
    const vault = vaultWith(vaults, activeScript(records, wallet.script));
    const holder = vaultWith(vaults, fromHex(coin.vault ?? coin.script));
    if (!vault || !holder) return { text: "CUSTODY lacks its vault" };
    const undone = records.get(recordNames.forward(outpoint));
    if (undone) return (await broadcast(this.#context, undone)) ?? { text: "a reorg has undone its forward" };
    // An older leader would miss the spend.
    if (isUpgrading?.() && !records.get(recordNames.late(outpoint))) return { text: "not all sequencers are upgraded" };
    if (!address && !isReached({ vaults, vault }, holder)) return { text: "the reserves have not moved to its vault" };

    const [to, isAtAccount] = [coin.to ? fromHex(coin.to) : undefined, coin.vault !== undefined];
    const input: SweepInput = { outpoint, satoshis: BigInt(coin.satoshis), vault: holder, to, isAtAccount };
    pass.market ??= await bitcoin.feeMarket(CONFIRMATION_TARGET);
    const { market } = pass;
    const at = (feeRate: number) => ({ vaults, vault, feeRate });
    // Dust must cost no call to the node.
    if (!address && !forwardedAmount(at(targetRate(market, maxFeeRate)), input)) return FEE_TOO_HIGH;

    const delayOf = (setback: Setback): Delay => ({
      text: setback.text,
      isOurs: address !== undefined || isOurs(setback, holder === vault || isLarge(coin), pass.height - height),
    });
    const refusal = pass.refusing.get(holder);
    if (refusal && !address) return delayOf(refusal);

    this.#bidsLeft--;
    const script = address === undefined ? undefined : wallet.scriptOf(address);
    const source: CoinSource = isAtAccount
      ? { vault: vaults.indexOf(holder), account: coin.to, satoshis: coin.satoshis }
      : { height };
    const entry = await bitcoin.mempoolSpender(parseOutpoint(outpoint));
    const setback = await bid(this.#context, {
      ...{ market, entry, proposal: { kind: script ? "refund" : "forward", coin: outpoint, source } },
      planAt: (feeRate) => (script ? planCoinRefund(at(feeRate), input, script) : planForward(at(feeRate), input)),
    });
    if (!setback) return { text: "its transaction is in no block yet. If that lasts, check BITCOIN_MAX_FEE_RATE" };
    if (setback.cause === "signers" && !address) {
      pass.refusing.set(holder, setback);
      this.#refused.delete(outpoint);
      this.#refused.add(outpoint);
    }
    return delayOf(setback);
  }

  /** Takes over what `deposits/service.ts` has found. Resolves with true if there was any. */
  async #adoptFound(): Promise<boolean> {
    const { records, bitcoin } = this.#context;
    const draft = new Draft(records);
    for (const [name, value] of [...records.list(recordNames.found(""), { limit: FOUND_PER_ROUND })]) {
      const coin = decodeUnswept(name, value);
      if (coin.height > scannedHeight(records)) continue;
      draft.delete(name);
      const isKnown = coinAt(records, coin.outpoint) || unsweptAt(records, coin.outpoint);
      const outpoint = parseOutpoint(coin.outpoint);
      if (!isKnown && (!(await bitcoin.isSpent(outpoint)) || (await bitcoin.mempoolSpender(outpoint))))
        addUnswept(draft, coin);
    }
    await commit(this.#context, draft);
    return draft.size > 0;
  }
}

const isLarge = ({ satoshis }: UnsweptCoin): boolean => Number(satoshis) >= MIN_ALARM_SATOSHIS;

/** Small coins of a former vault don't count: its keys may be gone for good, and anybody can still pay it. */
const isOurs = ({ cause }: Setback, isCounted: boolean, age: number): boolean =>
  isCounted && (cause === "bitcoin" || (cause === "signers" && age >= OVERDUE_BLOCKS));
