/**
 * Pays withdrawals on Bitcoin, one payout at a time. A payout is recorded before it is sent, so the next leader sends
 * the same bytes.
 */
import { type Bytes, mayContain } from "@coracle/evm";
import { readTransaction } from "../bitcoin/block.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { decodeTrail } from "../bitcoin/follow.ts";
import { networkOf } from "../bitcoin/keys.ts";
import type { Term } from "../leader/task.ts";
import { numberOf, recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import { DEFAULT_MOST_FEE_RATE } from "../settlement/committer.ts";
import { settledHeight } from "../settlement/status.ts";
import { coverWithdrawals } from "./advances.ts";
import { type Coin, coinsIn, freeCredit } from "./coins.ts";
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
  /** The highest fee rate of a payout, in satoshis per virtual byte. Default: 200. */
  readonly maxFeeRate?: number;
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
const MIN_INCREMENT = 1;
/** How many blocks must leave a payout out before anything is done about it. */
const MISSED_BLOCKS = 3;
const REFUSED = "Bitcoin refuses";

export class Payer {
  readonly #options: PayerOptions;
  readonly #term: Term;
  readonly #key: Bytes;
  readonly #chain: string;
  #next: Next | undefined;
  #haveCoinsBeenFree = false;
  /** The payout that this leader is waiting for, and since which height of Bitcoin. */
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
    const unspent = new Set(coinsIn(records).map(({ outpoint }) => outpoint));
    const oldest = payouts.findLast(({ spends, isUndone }) => isUndone || spends.some((coin) => unspent.has(coin)));
    if (oldest?.isUndone) return this.#seeUndone(oldest.name, oldest);
    // A later payout may spend the change of this one, which would not exist with another fee.
    if (oldest && oldest !== payouts.find(({ spends }) => spends.length > 0))
      return void (await this.#send(oldest.name, oldest.transaction));
    if (oldest) return this.#see(oldest.name, oldest);
    if (this.#problem?.startsWith(REFUSED)) await this.#report(undefined);
    if (!(await this.#areCoinsFree())) return;
    const unpaid = payouts.findLast(({ spends }) => spends.length === 0);
    await (unpaid ? this.#payAgain(unpaid.name, unpaid) : this.#payNext());
  }

  /** Sends a payout again until it has enough confirmations. */
  async #see(name: string, payout: Payout): Promise<void> {
    const raised = (await this.#hasMissedBlocks(name)) ? await this.#raise(name, payout) : undefined;
    await this.#send(name, raised ?? payout.transaction);
  }

  /**
   * Whether some blocks have come since this was first asked with this name, and have their confirmations. Counting
   * begins again afterwards. Time would be no measure: while there are no blocks, no fee is high enough.
   */
  async #hasMissedBlocks(name: string): Promise<boolean> {
    if (this.#waiting?.name !== name) this.#waiting = { name, since: (await this.#options.bitcoin.tip()).height };
    const [{ height }] = decodeTrail(this.#term.records.get(recordNames.bridgeTrail) as Bytes);
    if (height < this.#waiting.since + MISSED_BLOCKS) return false;
    this.#waiting = undefined;
    return true;
  }

  /**
   * Records a version of the payout with a higher fee, and returns it. It pays the same withdrawals from the same coins,
   * so only one of the two can be confirmed. Undefined if the fee can't rise.
   */
  async #raise(name: string, payout: Payout): Promise<Bytes | undefined> {
    const { records, logger } = this.#term;
    const { numbers, height, spends } = payout;
    const feeRate = await this.#feeRate(Math.max(payout.feeRate * FEE_STEP, payout.feeRate + MIN_INCREMENT));
    if (feeRate < payout.feeRate + MIN_INCREMENT) return undefined;
    const unspent = coinsIn(records);
    const coins = spends.flatMap((spent) => unspent.find(({ outpoint }) => outpoint === spent) ?? []);
    const withdrawals = this.#withdrawals(height, this.#settled ?? height, ({ number }) => numbers.includes(number));
    const planned = this.#plan(withdrawals, coins, feeRate);
    if (planned.outcome !== "pays" || planned.paid.length !== numbers.length || planned.spends.length !== spends.length)
      return undefined;
    logger.info("a payout is not in a block yet: sending it again with a higher fee", { payout: name, feeRate });
    await this.#term.record([[name, encodePayout({ ...payout, transaction: planned.transaction, feeRate })]]);
    return planned.transaction;
  }

  /** Bitcoin's estimate or `atLeast`, whichever is higher, but never more than the ceiling. */
  async #feeRate(atLeast = 0): Promise<number> {
    const { bitcoin, maxFeeRate = DEFAULT_MOST_FEE_RATE } = this.#options;
    return Math.min(Math.max(await bitcoin.feeRate(WITHIN_BLOCKS), atLeast), maxFeeRate);
  }

  /**
   * Follows a payout that spends a coin which Bitcoin has undone. Usually the coin returns in another block, and the
   * payout with it. So it is given up only when the coin has been neither in a block nor in the mempool for a while.
   */
  async #seeUndone(name: string, payout: Payout): Promise<void> {
    const { records, record, logger } = this.#term;
    const known: RecordChange = [recordNames.undone(name), undefined];
    if (payout.spends.every((outpoint) => records.get(recordNames.coin(outpoint)))) return record([known]);
    if (!(await this.#send(name, payout.transaction))?.includes("missing")) this.#waiting = undefined;
    else if (await this.#hasMissedBlocks(recordNames.undone(name))) {
      logger.error("Bitcoin has undone a coin of the bridge for good: planning its payout again", { payout: name });
      await record([known, [name, encodePayout({ ...payout, spends: [] })]]);
    }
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
    const { records } = this.#term;
    // The records have the progress from here on, or the task ends.
    this.#next = undefined;
    await this.#payAll(due, coinsIn(records), freePayout(records), [nextChange(next)]);
  }

  /** Pays the withdrawals of a payout whose coins another transaction has spent, or Bitcoin has undone. */
  async #payAgain(name: string, { numbers, height, transaction }: Payout): Promise<void> {
    const due = this.#withdrawals(height, this.#settled ?? height, ({ number }) => numbers.includes(number));
    // Begin with the coins that the old version spends, so that only one of the two can ever be confirmed.
    const old = new Set(readTransaction(transaction).inputs.map(({ txid, index }) => `${txid}:${index}`));
    const coins = coinsIn(this.#term.records).toSorted(
      (a, b) => Number(old.has(b.outpoint)) - Number(old.has(a.outpoint)),
    );
    if (due.length === numbers.length) await this.#payAll(due, coins, name, [[name, undefined]]);
  }

  /**
   * Pays these withdrawals with a payout of this name, and records the changes with it. Those that can't be paid are
   * returned, so that none waits behind another.
   */
  async #payAll(
    all: readonly Found[],
    coins: readonly Coin[],
    name: string,
    changes: readonly RecordChange[],
  ): Promise<void> {
    const { records, logger } = this.#term;
    const network = networkOf(this.#chain);
    const { covered, changes: used } = coverWithdrawals(records, all, (address) => scriptOf(address, network));
    for (const [{ number }, transaction] of covered)
      logger.info("a withdrawal was paid by an earlier transaction", { number: Number(number), transaction });
    const due = all.filter((withdrawal) => !covered.has(withdrawal));
    const feeRate = await this.#feeRate();
    const planned = this.#plan(due, coins, feeRate);
    const paid = planned.outcome === "pays" ? planned.paid : [];
    const returned = due.filter((withdrawal) => !paid.includes(withdrawal));
    for (const { number, to } of returned)
      logger.warn("a withdrawal can't be paid: returning its coins", { number: Number(number), to });
    const [lacking] = planned.lacking;
    const problem =
      lacking &&
      `number ${lacking.number} was returned, because the bridge has fewer coins on Bitcoin than its ${lacking.satoshis} satoshis`;
    const recorded = [...changes, ...used, ...this.#credits(returned), problemChange(problem)];
    if (planned.outcome === "nobody") return this.#term.record(recorded);
    const numbers = paid.map(({ number }) => number);
    const { transaction, spends } = planned;
    const payout = { numbers, height: (due[0] as Found).height, transaction, spends, feeRate };
    // Record the payout before sending it, so that the next leader sends the same bytes.
    await this.#term.record([...recorded, [name, encodePayout(payout)]]);
    await this.#send(name, transaction);
  }

  #credits(returned: readonly Withdrawal[]): readonly RecordChange[] {
    const first = freeCredit(this.#term.records);
    return returned.map(({ number, from, satoshis }, index) => {
      const credit = { origin: origins.returned, to: from, gwei: satoshis * GWEI_PER_SATOSHI, source: String(number) };
      return [recordNames.credit(first + BigInt(index)), encodeCredit(credit)];
    });
  }

  #plan(withdrawals: readonly Withdrawal[], coins: readonly Coin[], feeRate: number) {
    return planPayout({ withdrawals, coins, feeRate, key: this.#key, network: networkOf(this.#chain) });
  }

  /** Resolves with Bitcoin's reason if it refuses. */
  async #send(name: string, transaction: Bytes): Promise<string | undefined> {
    const refusal = await this.#options.bitcoin.send(transaction);
    if (refusal) await this.#report(`${REFUSED} ${name}: ${refusal}`);
    else if (this.#problem?.startsWith(REFUSED)) await this.#report(undefined);
    return refusal;
  }

  get #problem(): string | undefined {
    const known = this.#term.records.get(recordNames.bridgeProblem);
    return known && Buffer.from(known).toString();
  }

  /** Records the problem, so that every sequencer's status shows it. */
  async #report(problem: string | undefined): Promise<void> {
    if (problem === this.#problem) return;
    if (problem) this.#term.logger.warn("Bitcoin refuses a payout", { reason: problem });
    await this.#term.record([problemChange(problem)]);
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

const problemChange = (problem: string | undefined): RecordChange => [
  recordNames.bridgeProblem,
  problem === undefined ? undefined : Buffer.from(problem),
];

const minOf = (a: bigint, b: bigint): bigint => (a < b ? a : b);

function freePayout(records: Records): string {
  for (const [name] of records.list("payout/", { isReversed: true, limit: 1 }))
    return recordNames.payout(numberOf(name) + 1n);
  return recordNames.payout(1n);
}
