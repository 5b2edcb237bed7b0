/**
 * Carries out what `decide.ts` decides: follows Bitcoin, records the decisions and sends the recorded transactions.
 * Lives for one term.
 */
import { areEqual, type Bytes } from "@coracle/evm";
import { type Batch, batchOf } from "../batch/batch.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { nextBlocks, startTrail } from "../bitcoin/follow.ts";
import type { Term } from "../leader/task.ts";
import { recordNames } from "../records/names.ts";
import { commitmentScript } from "./commitment.ts";
import { type Decision, decide, type Refusal } from "./decide.ts";
import { decodeLedger, encodeLedger, follow, heightOf, type Ledger } from "./ledger.ts";
import { type Line, lineOf } from "./line.ts";
import { decodePair, encodePair, type Pair, scriptIn } from "./pair.ts";
import type { Wallet } from "./sign.ts";

export interface SettleOptions {
  readonly confirmations: number;
  readonly mostFeeRate: number;
  readonly fromHeight: number | undefined;
}

/** The fee is estimated for confirmation within this many blocks. If it takes longer, the fee is raised. */
const SOON_BLOCKS = 3;
/** How many blocks the first commitment waits for coins that a reorganisation removed. */
const LOST_BLOCKS = 100;
const FIRST_LOOK_BLOCKS = 1000;
/** More decisions than a round ever needs: 12 pairs, each signed again a few times. */
const MOST_DECISIONS = 64;

export class Settling {
  readonly #term: Term;
  readonly #bitcoin: Bitcoin;
  readonly #wallet: Wallet;
  readonly #options: SettleOptions;
  #ledger: Ledger | undefined;
  /**
   * The first unconfirmed transaction, and Bitcoin's height when it became the first or when its fee was last raised.
   */
  #first = { id: "", height: 0 };
  #awaySince: number | undefined;
  /** Whether all blocks since Bitcoin's genesis were replaced: a test chain has begun anew, and no old coin returns. */
  #isChainNew = false;
  /** The ids of transactions that Bitcoin has accepted since its last block. */
  readonly #accepted = new Set<string>();
  /** Decoded pairs, since decoding one takes a millisecond. */
  readonly #pairs = new Map<bigint, { readonly recorded: Bytes; readonly pair: Pair }>();

  constructor(term: Term, bitcoin: Bitcoin, wallet: Wallet, options: SettleOptions) {
    this.#term = term;
    this.#bitcoin = bitcoin;
    this.#wallet = wallet;
    this.#options = options;
  }

  /** Does everything that is possible now. Resolves with the problem that prevents more, if there is one. */
  async round(): Promise<string | undefined> {
    const ledger = await this.#follow();
    for (let count = 0; count < MOST_DECISIONS; count++) {
      const line = lineOf(ledger, this.#pairOf, this.#wallet.script);
      const refused = await this.#send(line);
      // The node may have forgotten the transaction that this one spends, so send all again in the next round.
      if (refused) this.#accepted.clear();
      // If a new block has come, it may contain what was just sent. Look again first.
      if (refused && (await this.#bitcoin.tip()).hash !== ledger.trail[0].hash) return undefined;
      const decision = await this.#decide(ledger, line, refused);
      if (!decision) return undefined;
      if ("problem" in decision) return decision.problem;
      await this.#record(decision);
    }
    return undefined;
  }

  /** The next batch that needs a proof. Undefined until Bitcoin has answered. */
  get next(): bigint | undefined {
    if (!this.#ledger) return undefined;
    const { end } = lineOf(this.#ledger, this.#pairOf, this.#wallet.script);
    return (end?.batch ?? 0n) + 1n;
  }

  async #follow(): Promise<Ledger> {
    let ledger = this.#ledger ?? (await this.#recordedLedger());
    for (;;) {
      const step = await nextBlocks(this.#bitcoin, ledger.trail);
      if (step.blocks.length === 0 && step.undoneAbove === undefined) break;
      if (step.undoneAbove !== undefined)
        this.#term.logger.warn("Bitcoin was reorganised", { from: step.undoneAbove + 1, was: heightOf(ledger) });
      if (step.undoneAbove !== undefined && step.undoneAbove <= 0) this.#isChainNew = ledger.chain !== "main";
      // Send everything again after each block, because the node may have restarted without its mempool.
      this.#accepted.clear();
      ledger = follow(ledger, step, { wallet: this.#wallet.script, hasBatch: this.#hasBatch });
      await this.#term.record([[recordNames.settlement, encodeLedger(ledger)]]);
    }
    this.#ledger = ledger;
    return ledger;
  }

  async #recordedLedger(): Promise<Ledger> {
    const { confirmations } = this.#options;
    const recorded = this.#term.records.get(recordNames.settlement);
    if (recorded) return { ...decodeLedger(recorded), confirmations };
    const { chain, height } = await this.#bitcoin.tip();
    const from = this.#options.fromHeight ?? height - FIRST_LOOK_BLOCKS;
    return { chain, confirmations, trail: await startTrail(this.#bitcoin, from), coins: [], links: [] };
  }

  /** Sends the transactions in order until one is refused. Those that Bitcoin already has may be sent again. */
  async #send({ entries }: Line): Promise<Refusal | undefined> {
    for (const entry of entries)
      for (const transaction of entry.waiting) {
        if (this.#accepted.has(transaction.id)) continue;
        const reason = await this.#bitcoin.send(transaction.raw);
        if (reason !== undefined) return { entry, transaction, reason };
        this.#accepted.add(transaction.id);
      }
    return undefined;
  }

  async #decide(ledger: Ledger, line: Line, refused: Refusal | undefined): Promise<Decision> {
    const { mostFeeRate } = this.#options;
    const height = heightOf(ledger);
    const first = line.entries[0]?.waiting[0]?.id ?? "";
    if (this.#first.id !== first) this.#first = { id: first, height };
    const isStuck = height - this.#first.height >= SOON_BLOCKS;
    const next = (line.end?.batch ?? 0n) + 1n;
    if (!refused && !isStuck && !this.#scriptOf(next)) return undefined;
    const decision = decide({
      ...{ ledger, line, refused, isStuck, mostFeeRate, wallet: this.#wallet },
      feeRate: Math.min(mostFeeRate, await this.#bitcoin.feeRate(SOON_BLOCKS)),
      pairOf: this.#pairOf,
      scriptOf: this.#scriptOf,
      isFundingLost: this.#isChainNew || (this.#awaySince !== undefined && height - this.#awaySince >= LOST_BLOCKS),
    });
    if (isStuck) this.#first = { id: first, height };
    this.#awaySince = decision && "isFundingAway" in decision ? (this.#awaySince ?? height) : undefined;
    return decision;
  }

  async #record({ batch, pair }: { readonly batch: bigint; readonly pair: Pair }): Promise<void> {
    await this.#term.record([[recordNames.commitment(batch), encodePair(pair)]]);
    this.#term.logger.info("commitment signed", { batch: String(batch), transaction: pair.reveal.id });
  }

  readonly #hasBatch = ({ number, hash }: Batch): boolean => {
    const own = batchOf(this.#term.records, number);
    return own !== undefined && areEqual(own.hash, hash);
  };

  readonly #pairOf = (batch: bigint): Pair | undefined => {
    const recorded = this.#term.records.get(recordNames.commitment(batch));
    if (!recorded) return undefined;
    const known = this.#pairs.get(batch);
    if (known && areEqual(known.recorded, recorded)) return known.pair;
    const pair = decodePair(recorded);
    if (this.#pairs.size >= MOST_DECISIONS) this.#pairs.clear();
    this.#pairs.set(batch, { recorded, pair });
    return pair;
  };

  /** The script of a batch's commitment. Once a version has been signed, all later ones have the same script. */
  readonly #scriptOf = (batch: bigint): Bytes | undefined => {
    const pair = this.#pairOf(batch);
    if (pair) return scriptIn(pair);
    const { records, chain, key } = this.#term;
    const [found, proof] = [batchOf(records, batch), records.get(recordNames.proof(batch))];
    if (!found || !proof) return undefined;
    return commitmentScript({ chainId: chain.reader.chainId, batch: found, proof }, this.#wallet.publicKey, key);
  };
}
