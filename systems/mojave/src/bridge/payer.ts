/**
 * Pays withdrawals on Bitcoin, one payout at a time. A payout is recorded before it is sent, so the next leader sends
 * the same bytes.
 */
import { type Bytes, mayContain } from "@coracle/evm";
import type { Bitcoin } from "../bitcoin/client.ts";
import { networkOf, taprootOf } from "../bitcoin/keys.ts";
import type { Term } from "../leader/task.ts";
import { numberOf, recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import { settledHeight } from "../settlement/status.ts";
import { coverWithdrawals } from "./advances.ts";
import { coinsIn, freeCredit } from "./coins.ts";
import { encodeCredit, origins } from "./credits.ts";
import { encodePayout, type Payout, planPayout, scriptOf } from "./payout.ts";
import { lastPayouts, type Next, nextChange, nextIn } from "./progress.ts";
import { WITHDRAWALS_ADDRESS, type Withdrawal, withdrawalsIn } from "./withdrawals.ts";

export interface PayerOptions {
  readonly bitcoin: Bitcoin;
  /**
   * The last block of the rollup whose withdrawals may be paid. Default: the last one whose commitment has enough
   * confirmations on Bitcoin.
   */
  readonly settled?: (records: Records) => bigint | undefined;
  /**
   * After this many milliseconds, an unconfirmed payout is replaced by one with a higher fee. Default: half an hour.
   */
  readonly stuckMs?: number;
}

export interface PayerOwner {
  readonly term: Term;
  /** The bridge's private key. */
  readonly key: Bytes;
  /** The name of the Bitcoin chain. */
  readonly chain: string;
}

interface Found extends Withdrawal {
  /** The height of the rollup's block that contains it. */
  readonly height: bigint;
}

const MOST_PAID_AT_ONCE = 100;
/** The number of the rollup's blocks to search for withdrawals before other work gets a turn. */
const BLOCKS_AT_ONCE = 10_000n;
const GWEI_PER_SATOSHI = 10n;
/** The fee is estimated for confirmation within this many blocks, since payouts are not urgent. */
const WITHIN_BLOCKS = 6;
/** How many coins to ask Bitcoin about at once. */
const COINS_AT_ONCE = 16;
/** Nodes accept a replacement only if it pays noticeably more. */
const FEE_STEP = 1.5;

export class Payer {
  readonly #options: PayerOptions;
  readonly #term: Term;
  readonly #key: Bytes;
  readonly #chain: string;
  #next: Next | undefined;
  #haveCoinsBeenFree = false;
  /** The payout that this leader is waiting for, and since when. */
  #waiting: { readonly name: string; readonly since: number } | undefined;

  constructor(options: PayerOptions, { term, key, chain }: PayerOwner) {
    this.#options = options;
    this.#term = term;
    this.#key = key;
    this.#chain = chain;
  }

  get #settled(): bigint | undefined {
    return (this.#options.settled ?? settledHeight)(this.#term.records);
  }

  /** Handles one payout at a time, since the next one may need its change. */
  async pay(): Promise<void> {
    const { records } = this.#term;
    const payouts = lastPayouts(records);
    const [last] = payouts;
    const unspent = new Set(coinsIn(records).map(({ outpoint }) => outpoint));
    const oldest = payouts.findLast(({ spends }) => spends.some((outpoint) => unspent.has(outpoint)));
    // A later payout may spend the change of this one, which would not exist with another fee.
    if (oldest && oldest !== last) return this.#send(oldest.name, oldest.transaction);
    if (oldest) return this.#see(oldest.name, oldest);
    if (!(await this.#areCoinsFree())) return;
    if (last?.spends.length === 0) return this.#payAgain(last.name, last);
    await this.#payNext();
  }

  /** Sends a payout again until it has enough confirmations. */
  async #see(name: string, payout: Payout): Promise<void> {
    if (this.#waiting?.name !== name) this.#waiting = { name, since: Date.now() };
    if (Date.now() - this.#waiting.since > (this.#options.stuckMs ?? 30 * 60_000)) return this.#payMore(name, payout);
    await this.#send(name, payout.transaction);
  }

  /**
   * Replaces a payout by one with a higher fee. It pays the same withdrawals from the same coins, so only one of the
   * two can be confirmed.
   */
  async #payMore(name: string, payout: Payout): Promise<void> {
    const { records, logger } = this.#term;
    this.#waiting = undefined;
    const { numbers, height, spends } = payout;
    const feeRate = Math.max(await this.#options.bitcoin.feeRate(WITHIN_BLOCKS), payout.feeRate * FEE_STEP);
    const coins = coinsIn(records).filter(({ outpoint }) => spends.includes(outpoint));
    const settled = this.#settled ?? height;
    const withdrawals = this.#withdrawals(height, settled, ({ number }) => numbers.includes(number));
    const planned = this.#plan(withdrawals, coins, feeRate);
    // The replacement must pay the same withdrawals and spend all the same coins.
    if (
      !("transaction" in planned) ||
      planned.paid.length !== numbers.length ||
      planned.spends.length !== spends.length
    )
      return;
    logger.info("a payout is not in a block yet: sending it again with a higher fee", { payout: name, feeRate });
    await this.#term.record([[name, encodePayout({ ...payout, transaction: planned.transaction, feeRate })]]);
    await this.#send(name, planned.transaction);
  }

  async #payNext(): Promise<void> {
    const settled = this.#settled;
    if (settled === undefined) return;
    const { number, height } = this.#next ?? nextIn(this.#term.records);
    const last = minOf(settled, height + BLOCKS_AT_ONCE - 1n);
    const due = this.#withdrawals(height, last, (withdrawal) => withdrawal.number >= number);
    if (due.length > 0) return this.#payNew(due);
    this.#next = { number, height: last + 1n };
    // Record the progress, so that the next leader need not search these blocks again.
    if (last - height + 1n === BLOCKS_AT_ONCE) await this.#term.record([nextChange(this.#next)]);
  }

  /**
   * Whether no transaction that is unknown here spends the bridge's coins. After a backup was restored, a payout that
   * the records lack may still wait for its block or for confirmations. It counts once it has them.
   */
  async #areCoinsFree(): Promise<boolean> {
    if (this.#haveCoinsBeenFree) return true;
    const coins = coinsIn(this.#term.records);
    for (let first = 0; first < coins.length; first += COINS_AT_ONCE) {
      const some = coins.slice(first, first + COINS_AT_ONCE);
      const spent = await Promise.all(some.map(({ outpoint }) => this.#isSpent(outpoint)));
      const coin = some[spent.indexOf(true)]?.outpoint;
      if (coin === undefined) continue;
      this.#term.logger.info("payouts wait until an earlier payment from the bridge is confirmed", { coin });
      return false;
    }
    this.#haveCoinsBeenFree = true;
    return true;
  }

  #isSpent(outpoint: string): Promise<boolean> {
    const [txid = "", index] = outpoint.split(":");
    return this.#options.bitcoin.isSpent({ txid, index: Number(index) });
  }

  async #payNew(due: readonly Found[]): Promise<void> {
    const last = due.at(-1) as Found;
    const next = { number: last.number + 1n, height: last.height };
    if (await this.#payAll(due, freePayout(this.#term.records), [nextChange(next)])) this.#next = next;
  }

  /** Pays the withdrawals of a payout whose coins another transaction has spent. */
  async #payAgain(name: string, { numbers, height }: Payout): Promise<void> {
    const due = this.#withdrawals(height, this.#settled ?? height, ({ number }) => numbers.includes(number));
    if (due.length === numbers.length) await this.#payAll(due, name, [[name, undefined]]);
  }

  /**
   * Pays these withdrawals with a payout of this name, and records the changes with it. Resolves with false if the
   * bridge has too few coins.
   */
  async #payAll(all: readonly Found[], name: string, changes: readonly RecordChange[]): Promise<boolean> {
    const { records, logger } = this.#term;
    const network = networkOf(this.#chain);
    const { covered, changes: used } = coverWithdrawals(records, all, (address) => scriptOf(address, network));
    for (const [{ number }, transaction] of covered)
      logger.info("a withdrawal was paid by an earlier transaction", { number: Number(number), transaction });
    const due = all.filter((withdrawal) => !covered.has(withdrawal));
    const feeRate = await this.#options.bitcoin.feeRate(WITHIN_BLOCKS);
    const planned = this.#plan(due, coinsIn(records), feeRate);
    if (planned.outcome === "lacks") {
      logger.error("withdrawals can't be paid: the bridge has too few coins on Bitcoin", {
        satoshis: Number(planned.satoshis),
        address: taprootOf(this.#key, this.#chain).address,
      });
      return false;
    }
    const paid = planned.outcome === "pays" ? planned.paid : [];
    const returned = due.filter((withdrawal) => !paid.includes(withdrawal));
    for (const { number, to } of returned)
      logger.warn("a withdrawal can't be paid: returning its coins", { number: Number(number), to });
    const recorded = [...changes, ...used, ...this.#credits(returned)];
    if (planned.outcome === "nobody") {
      await this.#term.record(recorded);
      return true;
    }
    const numbers = paid.map(({ number }) => number);
    const { transaction, spends } = planned;
    const payout = { numbers, height: (due[0] as Found).height, transaction, spends, feeRate };
    // Record the payout before sending it, so that the next leader sends the same bytes.
    await this.#term.record([...recorded, [name, encodePayout(payout)]]);
    await this.#send(name, transaction);
    return true;
  }

  #credits(returned: readonly Withdrawal[]): readonly RecordChange[] {
    const first = freeCredit(this.#term.records);
    return returned.map(({ number, from, satoshis }, index) => {
      const credit = { origin: origins.returned, to: from, gwei: satoshis * GWEI_PER_SATOSHI, source: String(number) };
      return [recordNames.credit(first + BigInt(index)), encodeCredit(credit)];
    });
  }

  #plan(withdrawals: readonly Withdrawal[], coins: ReturnType<typeof coinsIn>, feeRate: number) {
    return planPayout({ withdrawals, coins, feeRate, key: this.#key, network: networkOf(this.#chain) });
  }

  async #send(name: string, transaction: Bytes): Promise<void> {
    const refusal = await this.#options.bitcoin.send(transaction);
    if (refusal) this.#term.logger.warn("Bitcoin refuses a payout", { payout: name, refusal });
  }

  /** The first wanted withdrawals in a range of the rollup's blocks: as many as are paid at once. */
  #withdrawals(first: bigint, last: bigint, isWanted: (withdrawal: Withdrawal) => boolean): readonly Found[] {
    const { reader } = this.#term.chain;
    const found: Found[] = [];
    for (let height = first; height <= last && found.length < MOST_PAID_AT_ONCE; height++) {
      const hash = reader.hashAt(height);
      const header = hash && reader.header(hash);
      if (!header || !mayContain(header.logsBloom, WITHDRAWALS_ADDRESS)) continue;
      const wanted = withdrawalsIn(reader.receipts(hash) ?? []).filter(isWanted);
      found.push(...wanted.map((withdrawal) => ({ ...withdrawal, height })));
    }
    return found.slice(0, MOST_PAID_AT_ONCE);
  }
}

const minOf = (a: bigint, b: bigint): bigint => (a < b ? a : b);

function freePayout(records: Records): string {
  for (const [name] of records.list("payout/", { isReversed: true, limit: 1 }))
    return recordNames.payout(numberOf(name) + 1n);
  return recordNames.payout(1n);
}
