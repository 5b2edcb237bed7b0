/**
 * Moves the right to write from the source to the store. At no moment do both acknowledge writes:
 *
 * 1. The source's writers are paused, and the store catches up. If that fails, they have only waited.
 * 2. The source is fenced, and the store catches up again, since the pause may have expired or been forbidden.
 * 3. The first shard finishes. That decides it: from here on, a repeated cutover only completes the rest.
 * 4. The other shards finish, and the source's clients are disconnected.
 */
import { type Client, formatReply } from "../../client/client.ts";
import { KvStoreError, messageOf } from "../../errors.ts";
import { addressOf } from "../../redis/connection.ts";
import { unlessRefused } from "../../redis/queries.ts";
import { ownsFence } from "../fence.ts";
import { ImportError } from "../import-client.ts";
import { positionOf } from "../progress.ts";
import {
  type Addresses,
  catchUp,
  openSourceSide,
  openStoreSide,
  readStreamEnds,
  type SourceSide,
  type StoreSide,
} from "../sides.ts";
import { readSource, type SourceTopology } from "../source.ts";
import { type MigrationPhase, statusOf, wrongPhase } from "../status.ts";
import { fenceBarrier, stoppedWriters, type WriteBarrier } from "./barriers.ts";

export interface CutoverOptions extends Addresses {
  /** How long the source's writers may wait for the store to catch up. */
  readonly maxPauseMs: number;
  /** How long to wait for a small lag before that. */
  readonly waitMs: number;
  /** Called repeatedly during that wait. */
  readonly onWait?: (phase: MigrationPhase) => void;
  /** Changes nothing on the source, and checks that it runs no write. */
  readonly areWritersStopped?: boolean | undefined;
  /** Gives up, unless the first shard is finishing already. */
  readonly signal?: AbortSignal | undefined;
}

export interface CutoverResult {
  readonly keys: number;
  /** From the pause of the source until all shards served. Absent if this run paused nothing. */
  readonly pauseMs?: number;
  /** Makes a node of the source take writes again. Absent if it is not fenced. */
  readonly unfenceCommand?: string | undefined;
  readonly warnings: readonly string[];
}

const CLIENT_NAME = "kvstore-cutover";
/** The part of the pause that the lag may take beforehand. */
const LAG_SHARE = 1 / 3;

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
  await refuseSecondCutover(source.primaries[0]?.client as Client);
  const needsNoFence = options.areWritersStopped && !(await ownsFence(store));
  if (isDecided && needsNoFence) await refuseOtherSource(source, store);
  const barrier = needsNoFence ? stoppedWriters(source) : await fenceBarrier(source, store, options.source);
  const decided = isDecided ? {} : { pauseMs: await decide(source, store, barrier, options) };
  return { ...decided, ...(await barrier.complete()), keys: await store.countKeys() };
}

async function decide(source: SourceSide, store: StoreSide, barrier: WriteBarrier, options: CutoverOptions) {
  const giveUp = async (cause: unknown): Promise<never> => {
    if (cause instanceof ImportError && cause.reason === "finished") mustRepeat(cause);
    if (barrier.wasClosed) await confirmUndecided(store).catch(mustRepeat);
    const warnings = await barrier.reopen().catch(mustRepeat);
    const text = `${messageOf(cause)}\nThe cutover did not take place, and the source takes writes.`;
    throw new KvStoreError("refused", [text, ...warnings].join("\n"), { cause });
  };
  await awaitSmallLag(source, store, options).then(barrier.prepare).catch(giveUp);
  const start = performance.now();
  const id = await drain(source, store, barrier, options).catch(giveUp);
  await store.first.finish(id).catch((error: unknown) => (error instanceof ImportError ? giveUp : mustRepeat)(error));
  await finishOthers(store, id);
  return Math.round(performance.now() - start);
}

async function awaitSmallLag(source: SourceSide, store: StoreSide, options: CutoverOptions): Promise<void> {
  const { waitMs, maxPauseMs, signal } = options;
  const [deadline, maxLagMs] = [performance.now() + waitMs, Math.ceil(maxPauseMs * LAG_SHARE)];
  while (!(await catchUp(source, store, maxLagMs, signal))) {
    signal?.throwIfAborted();
    const status = statusOf(await store.statuses());
    const isLate = performance.now() >= deadline;
    if (["failed", "stopped"].includes(status.phase) || (isLate && status.phase !== "following"))
      throw wrongPhase(status);
    if (isLate)
      throw new KvStoreError("refused", `The store stays more than ${maxLagMs} ms behind. See: kvstore migrate status`);
    options.onWait?.(status.phase);
  }
}

/** Resolves with the id of a copy that has the source's last write. */
async function drain(source: SourceSide, store: StoreSide, barrier: WriteBarrier, options: CutoverOptions) {
  const { maxPauseMs, signal } = options;
  const deadline = performance.now() + maxPauseMs;
  const reachEnd = async (): Promise<string> => {
    const id = await catchUp(source, store, deadline - performance.now(), signal);
    signal?.throwIfAborted();
    if (id) return id;
    throw new KvStoreError("refused", `The store did not catch up within ${maxPauseMs} ms (--max-pause).`);
  };
  if (await barrier.pause(maxPauseMs)) await reachEnd();
  await barrier.close();
  const [id, topology] = await Promise.all([reachEnd(), readSource(options.source)]);
  if (topology.isResharding || primariesOf(topology) !== primariesOf(source))
    throw new KvStoreError("refused", "The source is moving slots, or has failed over.");
  await barrier.confirm();
  return id;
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
  await first.note((await first.status()).record?.id ?? "", CLIENT_NAME, "");
  if ((await first.status()).record?.phase === "finished")
    throw new KvStoreError("refused", "An earlier cutover has taken effect.");
}

/** Without a fence, only the replication IDs show that an earlier cutover was from this source. */
async function refuseOtherSource(source: SourceSide, { first }: StoreSide): Promise<void> {
  const [ends, { record }] = await Promise.all([readStreamEnds(source), first.status()]);
  if (ends.every(({ stream, replid }) => positionOf(record, stream)?.replid === replid)) return;
  const why = "This source is another server, or has a new replication ID, so the store may lack its data.";
  throw new KvStoreError("refused", `The store has already taken over from ${record?.source}. ${why}`);
}

function mustRepeat(cause: unknown): never {
  const advice = "The source may be refusing writes. Leave it so, and run `kvstore migrate cutover` again.";
  throw new KvStoreError("uncertain", `${messageOf(cause)}\n${advice}`, { cause });
}

/** One that gave up would lift the other's fence. A connection's name is a lock that ends with its process. */
async function refuseSecondCutover(client: Client): Promise<void> {
  await client.call("CLIENT", "SETNAME", CLIENT_NAME).catch(unlessRefused);
  const clients = formatReply((await client.call("CLIENT", "LIST", "TYPE", "normal").catch(unlessRefused)) ?? "");
  const named = clients.split("\n").filter((line) => line.includes(` name=${CLIENT_NAME} `));
  if (named.length < 2) return;
  const advice = `If its machine is gone, run on the source: CLIENT KILL ID ${/^id=(\d+)/.exec(named[0] ?? "")?.[1]}`;
  throw new KvStoreError("refused", `Another cutover is running. ${advice}`);
}
