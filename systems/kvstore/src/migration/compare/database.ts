/**
 * Compares one database while the source takes writes. The source is read before and after the store has caught up and
 * is read. A key is equal if all three digests are: with two, a later increment could make up for a lost one. It differs
 * only if it provably stood still meanwhile: under WATCH, or else under a short pause of the source's writers.
 */

import { differenceOf, type KeyDigest } from "../../redis/digests.ts";
import { ReplyError } from "../../reply.ts";
import { BATCH_KEYS, batchesOf, missingOn, nodeOf, scanKeys } from "./keyspace.ts";
import { type Nodes, readDigests, type Traits } from "./sides.ts";

export interface DatabaseSides extends Nodes, Traits {
  readonly maxPauseMs: number;
  /** A scanner catches up by copying whole keys, so it is asked to only for keys that seem to differ. */
  readonly isScanned: boolean;
  /** Given if differences are to be mended. */
  readonly copyAgain: ((keys: readonly Buffer[]) => Promise<void>) | undefined;
  /** Resolves once the store has all that the source has now. */
  catchUp(): Promise<void>;
  /** Runs `work` with the source's writers paused, if they may be. */
  whilePaused(work: (isStillPaused: () => boolean) => Promise<void>): Promise<void>;
}

export interface Tally {
  /** Whether enough differences were found. */
  isFull(): boolean;
  count(side: "source" | "store", keys: number): void;
  differs(key: Buffer, reason: string): void;
  copies(key: Buffer, reason: string): void;
  skip(key: Buffer, reason: string): void;
}

type Digest = KeyDigest | ReplyError;

interface Mismatch {
  readonly key: Buffer;
  readonly source: Digest;
  readonly store: Digest;
  /** On the source. WATCH would miss that for a stream's groups. */
  readonly hasChanged: boolean;
  /** How long it took to read its batch on the source. */
  readonly readMs: number;
}

const MAX_HOT_KEYS = 1000;
const MAX_PAUSES = 3;
const CHANGING = "keeps changing or expiring";

export class DatabaseComparison {
  readonly #sides: DatabaseSides;
  readonly #tally: Tally;
  readonly #suspects: Buffer[] = [];
  readonly #toMend: Buffer[] = [];
  readonly #hot = new Map<string, Buffer>();

  constructor(sides: DatabaseSides, tally: Tally) {
    this.#sides = sides;
    this.#tally = tally;
  }

  async run(): Promise<void> {
    await this.#scan("source", (keys) => this.#unequal(keys));
    await this.#scan("store", (keys) => missingOn(this.#sides.source, keys));
    await this.#settleHot();
    await this.#mend();
  }

  async #mend(): Promise<void> {
    const keys = this.#toMend.splice(0);
    if (keys.length === 0) return;
    await this.#sides.copyAgain?.(keys);
    const again = new DatabaseComparison({ ...this.#sides, copyAgain: undefined }, this.#tally);
    again.#suspects.push(...keys);
    await again.#settle();
    await again.#settleHot();
  }

  async #settleHot(): Promise<void> {
    for (let pauses = 0; pauses < MAX_PAUSES && this.#hot.size > 0 && !this.#tally.isFull(); pauses++)
      await this.#sides.whilePaused((isStillPaused) => this.#judgeHot(isStillPaused));
    for (const key of this.#hot.values()) this.#tally.skip(key, CHANGING);
  }

  async #scan(side: "source" | "store", findSuspects: (keys: readonly Buffer[]) => Promise<Buffer[]>): Promise<void> {
    for await (const keys of scanKeys(this.#sides[side], this.#sides.exclusions)) {
      if (this.#tally.isFull()) return;
      this.#suspects.push(...(await findSuspects(keys)));
      this.#tally.count(side, keys.length);
      if (this.#suspects.length >= BATCH_KEYS) await this.#settle();
      if (this.#toMend.length >= BATCH_KEYS) await this.#mend();
    }
    await this.#settle();
  }

  async #settle(): Promise<void> {
    for (const { keys, isLarge } of await batchesOf(this.#sides.source, this.#suspects.splice(0))) {
      // Most small keys have changed only once, and a second look at all of them together is cheap.
      const left = isLarge ? keys : (await this.#mismatches(keys, false)).map(({ key }) => key);
      for (const key of left) if (!this.#tally.isFull()) await this.#judgeWatched(key);
    }
  }

  async #judgeWatched(key: Buffer): Promise<void> {
    const node = nodeOf(this.#sides.source, key);
    const [watching] = await node.read([["WATCH", key]]);
    const [mismatch] = await this.#mismatches([key], true);
    const [, executed] = await node.read([["MULTI"], ["EXEC"]]);
    if (!mismatch) return;
    const stoodStill = !(watching instanceof ReplyError) && Array.isArray(executed) && !mismatch.hasChanged;
    if (stoodStill && !this.#isOverdue(mismatch)) this.#report(mismatch);
    else if (this.#hot.size < MAX_HOT_KEYS && mismatch.readMs < this.#sides.maxPauseMs)
      this.#hot.set(key.toString("latin1"), key);
    else this.#tally.skip(key, CHANGING);
  }

  async #judgeHot(isStillPaused: () => boolean): Promise<void> {
    for (const { keys, isLarge } of await batchesOf(this.#sides.source, [...this.#hot.values()])) {
      const mismatches = await this.#mismatches(keys, isLarge, { isStillPaused });
      for (const key of keys) this.#hot.delete(key.toString("latin1"));
      for (const mismatch of mismatches)
        if (isStillPaused() && !mismatch.hasChanged && !this.#isOverdue(mismatch)) this.#report(mismatch);
        else this.#hot.set(mismatch.key.toString("latin1"), mismatch.key);
      if (!isStillPaused()) return;
    }
  }

  /** The source hides what has expired before it deletes it. The store shows it until then. */
  #isOverdue({ store }: Mismatch): boolean {
    return !(store instanceof ReplyError) && store.firstExpiry <= this.#sides.now();
  }

  #report({ key, source, store }: Mismatch): void {
    if (source instanceof ReplyError) this.#tally.skip(key, `can't be read on the source: ${source.message}`);
    else if (store instanceof ReplyError) this.#tally.skip(key, `can't be read in the store: ${store.message}`);
    else if (this.#sides.copyAgain) {
      this.#toMend.push(key);
      this.#tally.copies(key, differenceOf(source, store) as string);
    } else this.#tally.differs(key, differenceOf(source, store) as string);
  }

  async #unequal(all: readonly Buffer[]): Promise<Buffer[]> {
    const found: Mismatch[] = [];
    for (const { keys, isLarge } of await batchesOf(this.#sides.source, all))
      found.push(...(await this.#mismatches(keys, isLarge, { waits: !this.#sides.isScanned })));
    return found.map(({ key }) => key);
  }

  async #mismatches(
    keys: readonly Buffer[],
    isLarge: boolean,
    { waits = true, isStillPaused = (): boolean => false } = {},
  ): Promise<Mismatch[]> {
    const start = performance.now();
    const before = await this.#digests("source", keys, isLarge);
    const readMs = performance.now() - start;
    if (waits) await this.#sides.catchUp();
    const ours = await this.#digests("store", keys, isLarge);
    const after = isStillPaused() ? before : await this.#digests("source", keys, isLarge);
    return keys.flatMap((key, i) => {
      const [source, store] = [before[i] as Digest, ours[i] as Digest];
      const hasChanged = !isSame(source, after[i] as Digest);
      const differs = source instanceof ReplyError || !isSame(source, store);
      return hasChanged || differs ? [{ key, source, store, hasChanged, readMs }] : [];
    });
  }

  #digests(side: "source" | "store", keys: readonly Buffer[], isLarge: boolean): Promise<readonly Digest[]> {
    return readDigests(this.#sides, side, keys, { isLarge });
  }
}

const isSame = (a: Digest, b: Digest): boolean =>
  a instanceof ReplyError || b instanceof ReplyError
    ? a instanceof ReplyError && b instanceof ReplyError
    : differenceOf(a, b) === undefined;
