/**
 * Moves the right to write from the source to the store. At no moment do both acknowledge writes:
 *
 * 1. The source's writers are paused, and the store catches up. If that fails, they have only waited.
 * 2. The source is fenced, and the store catches up again, since the pause may have expired or been forbidden.
 * 3. The first shard finishes. That decides it: from here on, a repeated cutover only completes the rest.
 * 4. The other shards finish, and the source's clients are disconnected.
 *
 * Where the source is followed by scan, a comparison behind the fence takes the place of catching up.
 */
import { KvStoreError, messageOf } from "../../errors.ts";
import { addressOf } from "../../redis/connection.ts";
import type { FinalComparison } from "../compare/final.ts";
import { libraryProblems } from "../compare/sides.ts";
import { Exclusions } from "../exclusions.ts";
import { ownsFence } from "../fence.ts";
import { type ImportClient, ImportError } from "../import-client.ts";
import { releaseFollower } from "../keys/requests.ts";
import { sentinelWarnings } from "../sentinel.ts";
import {
  type Addresses,
  catchUp,
  isCopyOf,
  openSourceSide,
  openStoreSide,
  type SourceSide,
  type StoreSide,
} from "../sides.ts";
import { readSource, type SourceTopology } from "../source.ts";
import { CLIENT_NAME, lockSource } from "../source-lock.ts";
import { statusOf, wrongPhase } from "../status.ts";
import { fenceBarrier, refuseForeignFence, stoppedWriters, type WriteBarrier, whyUnfenceable } from "./barriers.ts";
import {
  type ComparisonOptions,
  confirmQuiet,
  drainByComparison,
  estimatePause,
  refuseLongPause,
} from "./by-comparison.ts";
import { awaitFirstCopy, awaitSmallLag, type WaitOptions } from "./readiness.ts";

export interface CutoverOptions extends Addresses, ComparisonOptions, WaitOptions {
  /** How long to wait for the first copy and a small lag, while the writers go on. */
  readonly waitMs: number;
  /** Changes nothing on the source, and checks that it runs no write. */
  readonly areWritersStopped?: boolean | undefined;
  /** Called by a dry run with each flag that the cutover will need. */
  readonly onAdvice?: (text: string) => void;
  /** Gives up, unless the first shard is finishing already. */
  readonly signal?: AbortSignal | undefined;
}

export interface CutoverResult {
  readonly keys: number;
  /** From the pause of the source until all shards served. Absent if this run paused nothing. */
  readonly pauseMs?: number;
  /** Absent if this run compared nothing. */
  readonly comparison?: FinalComparison | undefined;
  /** Makes a node of the source take writes again. Absent if it is not fenced. */
  readonly unfenceCommand?: string | undefined;
  readonly warnings: readonly string[];
}

/** Rejects with `uncertain` if it must be run again. Each error says which side takes writes. */
export async function cutover(options: CutoverOptions): Promise<CutoverResult> {
  await using store = await openStoreSide(options.target);
  const status = statusOf(await store.statuses());
  if (["none", "aborting", "aborted"].includes(status.phase)) throw wrongPhase(status);
  const isDecided = status.phase === "finishing" || status.phase === "finished";
  if (isDecided) await finishOthers(store, (await store.first.status()).record?.id ?? "");
  await using source = await openSourceSide(options.source).catch((cause: unknown) => {
    throw isDecided ? new KvStoreError("connection", `The store serves clients. ${messageOf(cause)}`) : cause;
  });
  await lockSource(source);
  const notes = status.scan ? (await libraryProblems(source)).warnings : await sentinelWarnings(source);
  if (status.refusal) notes.push(`Applications may meet what the migration did: ${status.refusal}.`);
  if (status.excluded) notes.push(`Keys that match these patterns were left out: ${status.excluded.join(" ")}`);
  const needsNoFence = options.areWritersStopped && !(await ownsFence(store));
  if (isDecided && needsNoFence) await refuseOtherSource(source, store);
  using barrier = needsNoFence
    ? stoppedWriters(source, new Exclusions(status.excluded))
    : await fenceBarrier(source, store, options.source);
  const decided = isDecided ? {} : await decide(source, store, barrier, options);
  const completed = await barrier.complete();
  return { ...decided, ...completed, warnings: [...completed.warnings, ...notes], keys: await store.countKeys() };
}

/** How long writers would wait. It neither pauses nor fences the source. Rejects with what would stop a cutover. */
export async function estimateCutover(options: CutoverOptions): Promise<number> {
  await using store = await openStoreSide(options.target);
  const status = statusOf(await store.statuses());
  if (status.phase !== "following") throw wrongPhase(status);
  await using source = await openSourceSide(options.source);
  await lockSource(source);
  const why = !options.areWritersStopped && (await whyUnfenceable(source));
  if (why) options.onAdvice?.(`The source ${why}, so the cutover needs --writers-stopped.`);
  const areWritersStopped = options.areWritersStopped || !!why;
  if (!areWritersStopped) await refuseForeignFence(source, store);
  if (!status.scan) return await rehearseDrain(source, store, options);
  await confirmTopology(source, options);
  const estimate = await estimatePause(source, store, { ...options, areWritersStopped }, { isFresh: true });
  options.onEstimate?.(estimate);
  if (!areWritersStopped && estimate.durationMs > options.maxPauseMs)
    options.onAdvice?.("The cutover needs a --max-pause well above that, or --writers-stopped.");
  return estimate.durationMs;
}

async function decide(source: SourceSide, store: StoreSide, barrier: WriteBarrier, options: CutoverOptions) {
  const giveUp = async (cause: unknown): Promise<never> => {
    if (cause instanceof ImportError && cause.reason === "finished") mustRepeat(cause);
    if (barrier.wasClosed) await confirmUndecided(store).catch(mustRepeat);
    const warnings = await barrier.reopen().catch(mustRepeat);
    // If the store is away, the status asks for another run.
    await releaseFollower(store).catch(() => {});
    const text = `${messageOf(cause)}\nThe cutover did not take place, and the source takes writes.`;
    throw new KvStoreError("refused", [text, ...warnings].join("\n"), { cause });
  };
  const deadline = performance.now() + options.waitMs;
  const { scan } = await awaitFirstCopy(store, deadline, options).catch(giveUp);
  const readying = scan ? announcePause(source, store, options) : awaitSmallLag(source, store, deadline, options);
  await readying.then(barrier.prepare).catch(giveUp);
  const start = performance.now();
  const { id, ...found } = await (scan ? drainByComparison : drain)(source, store, barrier, options).catch(giveUp);
  if (options.areWritersStopped) await confirmQuiet(source, store, barrier, options).catch(giveUp);
  await confirmTopology(source, options).then(barrier.confirm).catch(giveUp);
  await store.first.finish(id).catch((error: unknown) => (error instanceof ImportError ? giveUp : mustRepeat)(error));
  await finishOthers(store, id);
  return { ...found, pauseMs: Math.round(performance.now() - start) };
}

async function announcePause(source: SourceSide, store: StoreSide, options: CutoverOptions): Promise<void> {
  const estimate = await estimatePause(source, store, options);
  options.onEstimate?.(estimate);
  refuseLongPause(estimate, options);
}

/** Times what writers would wait for: the lag, a look at the source, and a commit on the first shard and the others. */
async function rehearseDrain(source: SourceSide, store: StoreSide, options: CutoverOptions): Promise<number> {
  const lagMs = await awaitSmallLag(source, store, performance.now() + options.waitMs, options);
  const start = performance.now();
  await confirmTopology(source, options);
  await commitNothing(store.first);
  await Promise.all(store.shards.slice(1).map(commitNothing));
  return lagMs + Math.ceil(performance.now() - start);
}

const commitNothing = async (shard: ImportClient): Promise<void> =>
  shard.note((await shard.status()).record?.id ?? "", CLIENT_NAME, "");

/** Resolves with the id of a copy that has the source's last write. */
async function drain(source: SourceSide, store: StoreSide, barrier: WriteBarrier, options: CutoverOptions) {
  const { maxPauseMs, signal } = options;
  const deadline = performance.now() + maxPauseMs;
  const reachEnd = async (): Promise<string> => {
    const id = await catchUp(source, store, deadline - performance.now(), { signal, mustSettle: true });
    signal?.throwIfAborted();
    if (id) return id;
    throw new KvStoreError("refused", `The store did not catch up within ${maxPauseMs} ms (--max-pause).`);
  };
  if (await barrier.pause(maxPauseMs)) await reachEnd();
  await barrier.close();
  return { id: await reachEnd() };
}

async function confirmTopology(source: SourceSide, options: CutoverOptions): Promise<void> {
  const topology = await readSource(options.source);
  if (topology.isResharding || primariesOf(topology) !== primariesOf(source))
    throw new KvStoreError("refused", "The source is moving slots, or has failed over.");
}

const primariesOf = ({ primaries }: SourceTopology): string =>
  primaries.map(({ stream, node }) => `${stream} ${addressOf(node)}`).join();

async function finishOthers({ shards }: StoreSide, id: string): Promise<void> {
  const finishing = shards.slice(1).map(async (shard) => {
    if ((await shard.status()).record?.phase === "importing") await shard.finish(id);
  });
  await Promise.all(finishing).catch(mustRepeat);
}

/** A killed run's FINISH may still be on its way through the log. An entry of our own is committed after it. */
async function confirmUndecided({ first }: StoreSide): Promise<void> {
  await commitNothing(first);
  if ((await first.status()).record?.phase === "finished")
    throw new KvStoreError("refused", "An earlier cutover has taken effect.");
}

/** Without a fence, only the replication IDs show that an earlier cutover was from this source. */
async function refuseOtherSource(source: SourceSide, { first }: StoreSide): Promise<void> {
  const { record } = await first.status();
  if (await isCopyOf(source, record)) return;
  const why = "This source is another server, or has a new replication ID, so the store may lack its data.";
  throw new KvStoreError("refused", `The store has already taken over from ${record?.source}. ${why}`);
}

function mustRepeat(cause: unknown): never {
  const advice = "The source may be refusing writes. Leave it so, and run `kvstore migrate cutover` again.";
  throw new KvStoreError("uncertain", `${messageOf(cause)}\n${advice}`, { cause });
}
