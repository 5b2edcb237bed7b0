/** Compares all keys and function libraries of the source and the store, while the follower runs. */
import { pause } from "@coracle/base/async";
import { KvStoreError } from "../../errors.ts";
import { Exclusions } from "../exclusions.ts";
import { describeKey, keyIdOf } from "../key-id.ts";
import { CopyRequests } from "../keys/requests.ts";
import { isHeld } from "../progress.ts";
import {
  type Addresses,
  catchUp,
  openSourceSide,
  openStoreSide,
  type SourceSide,
  type StoreSide,
  tryOnAll,
} from "../sides.ts";
import { lockSource } from "../source-lock.ts";
import { HELD, statusOf, wrongPhase } from "../status.ts";
import { DatabaseComparison, type DatabaseSides, type Tally } from "./database.ts";
import { compareLibraries, libraryProblems, nodesOf, readTraits, usedDatabases } from "./sides.ts";

export interface CompareOptions extends Addresses {
  /** The longest pause of the source's writers, for keys that keep changing. 0 leaves those keys uncompared. */
  readonly maxPauseMs: number;
  /** Lets the follower copy the keys that differ again, and then compares those once more. */
  readonly mends?: boolean | undefined;
  readonly onProgress?: (sofar: Comparison) => void;
}

export interface Comparison {
  /** How many keys each side's scan has returned. */
  readonly keys: { source: number; store: number };
  /** The comparison ends at `MAX_LISTED`. */
  readonly differences: string[];
  /** The first `MAX_LISTED`. */
  readonly uncompared: string[];
  uncomparedKeys: number;
  /** The first `MAX_LISTED` of the keys that were copied again. One that still differs is among the differences too. */
  readonly copied: string[];
  copiedKeys: number;
  readonly pausesMs: number[];
}

export const MAX_LISTED = 100;
const MAX_LAG_MS = 60_000;

/** Rejects with `refused` if the store does not follow the source. */
export async function compare(options: CompareOptions): Promise<Comparison> {
  await using store = await openStoreSide(options.target);
  const status = statusOf(await store.statuses());
  if (status.phase !== "following") throw wrongPhase(status);
  await using source = await openSourceSide(options.source);
  const { record } = await store.first.status();
  if (isHeld(record)) throw new KvStoreError("refused", HELD);
  if (options.mends) await lockSource(source);
  const requests = new CopyRequests(store, record?.id ?? "", "compare");
  const result: Comparison = {
    keys: { source: 0, store: 0 },
    differences: [],
    uncompared: [],
    uncomparedKeys: 0,
    copied: [],
    copiedKeys: 0,
    pausesMs: [],
  };
  const shared = {
    catchUp: status.scan ? () => requests.catchUp() : catchUpOfOneCopy(source, store),
    isScanned: !!status.scan,
    maxPauseMs: options.maxPauseMs,
    whilePaused: pauserOf(source, options.maxPauseMs, result.pausesMs),
    ...(await readTraits(source, Exclusions.of(record))),
  };
  await shared.catchUp();
  const { errors, warnings } = await libraryProblems(source);
  result.uncomparedKeys = result.uncompared.push(...errors, ...warnings);
  result.differences.push(...(await compareLibraries(nodesOf(source, store, 0), shared.catchUp)));
  for (const database of await usedDatabases(source, store)) {
    const copyAgain = options.mends
      ? (keys: readonly Buffer[]) => requests.copy(keys.map((key) => keyIdOf(database, key)))
      : undefined;
    const tally = tallyOf(result, database, options.onProgress);
    await new DatabaseComparison({ ...shared, ...nodesOf(source, store, database), copyAgain }, tally).run();
  }
  await shared.catchUp();
  return result;
}

function catchUpOfOneCopy(source: SourceSide, store: StoreSide): DatabaseSides["catchUp"] {
  let copy: string | undefined;
  return async () => {
    const id = await catchUp(source, store, MAX_LAG_MS);
    copy ??= id;
    if (id !== undefined && id === copy) return;
    const why = id ? "The copy has begun anew" : `The store is more than ${MAX_LAG_MS / 1000} s behind`;
    throw new KvStoreError("refused", `${why}, so the comparison has no result. See: kvstore migrate status`);
  };
}

const pauserOf =
  (source: SourceSide, maxPauseMs: number, pausesMs: number[]): DatabaseSides["whilePaused"] =>
  async (work) => {
    if (maxPauseMs === 0) return;
    // Writers get at least as much time between two pauses.
    await pause(pausesMs.at(-1) ?? 0);
    const start = performance.now();
    try {
      if (!(await tryOnAll(source, "CLIENT", "PAUSE", `${maxPauseMs}`, "WRITE"))) return;
      await work(() => performance.now() - start < maxPauseMs);
      pausesMs.push(Math.min(maxPauseMs, Math.round(performance.now() - start)));
    } finally {
      await tryOnAll(source, "CLIENT", "UNPAUSE");
    }
  };

function tallyOf(result: Comparison, database: number, onProgress: CompareOptions["onProgress"]): Tally {
  const list = (lines: string[], key: Buffer, reason: string): void => {
    if (lines.length < MAX_LISTED) lines.push(`${describeKey(keyIdOf(database, key))} ${reason}`);
  };
  return {
    isFull: () => result.differences.length >= MAX_LISTED,
    count(side, keys) {
      result.keys[side] += keys;
      onProgress?.(result);
    },
    differs: (key, reason) => list(result.differences, key, reason),
    copies(key, reason) {
      result.copiedKeys++;
      list(result.copied, key, reason);
    },
    skip(key, reason) {
      result.uncomparedKeys++;
      list(result.uncompared, key, reason);
    },
  };
}
