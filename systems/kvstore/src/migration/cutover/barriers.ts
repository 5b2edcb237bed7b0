/** The two ways in which a cutover knows that the source takes no more writes. */
import { pause } from "@coracle/base/async";
import type { Client } from "../../client/client.ts";
import { KvStoreError } from "../../errors.ts";
import type { RedisAddress } from "../../redis/connection.ts";
import type { Exclusions } from "../exclusions.ts";
import { fence, findFenced, noteFence, onReplicas, ownsFence, unfence, unfenceCommand, whyNoFence } from "../fence.ts";
import { describeKey } from "../key-id.ts";
import { openSourceSide, type SourceSide, type StoreSide, tryOnAll } from "../sides.ts";
import { type SeenWrites, WriteWatch } from "./write-watch.ts";

/** A cutover calls these in order, but ends with either `reopen` or `complete`. */
export interface WriteBarrier extends Disposable {
  /** Whether an earlier run has left it closed. */
  readonly wasClosed: boolean;
  /** Does what clients don't notice. */
  prepare(): Promise<void>;
  /** Lets writers wait, and resolves with whether they do. */
  pause(maxPauseMs: number): Promise<boolean>;
  close(): Promise<void>;
  /** Rejects if a write may have passed. */
  confirm(): Promise<void>;
  /** Whether `confirm` would have seen any write so far. */
  isConclusive(): boolean;
  /** Resolves with warnings. */
  reopen(): Promise<readonly string[]>;
  complete(): Promise<{ readonly warnings: readonly string[]; readonly unfenceCommand?: string | undefined }>;
}

export const QUIET_MS = 1000;
const LATE_WRITES = "The store serves clients, but may lack the source's latest writes";

/** Continues "The source". */
export async function whyUnfenceable({ primaries }: SourceSide): Promise<string | undefined> {
  return (await Promise.all(primaries.map(({ client }) => whyNoFence(client)))).find(Boolean);
}

export async function refuseForeignFence(source: SourceSide, store: StoreSide): Promise<void> {
  if ((await findFenced(source))?.includes(true) && !(await ownsFence(store)))
    throw refusal("The cutover of another migration has fenced the source. Nothing was changed.");
}

export async function fenceBarrier(source: SourceSide, store: StoreSide, seed: RedisAddress): Promise<WriteBarrier> {
  const clients = source.primaries.map(({ client }) => client);
  const fenced = await findFenced(source);
  const why = await whyUnfenceable(source);
  if (!fenced || why)
    throw refusal(
      `The source ${why}, so it can't be fenced. Stop its writers, and add --writers-stopped. --dry-run says for how long.`,
    );
  await refuseForeignFence(source, store);
  let isOwned = await ownsFence(store);
  const warnings: string[] = [];
  const isClosed = async () => (await findFenced(source))?.every(Boolean);
  let isPaused = false;
  return {
    wasClosed: fenced.includes(true),
    isConclusive: () => true,
    [Symbol.dispose]() {},
    async prepare() {
      await noteFence(store, true);
      isOwned = true;
      for (const replica of await onReplicas(source, fence))
        warnings.push(`The replica ${replica} is not fenced, and would take writes after a failover.`);
    },
    pause(maxPauseMs) {
      isPaused = true;
      return tryOnAll(source, "CLIENT", "PAUSE", `${maxPauseMs}`, "WRITE");
    },
    async close() {
      // All must have answered before any fence is lifted.
      const fencing = clients.map(fence);
      await Promise.allSettled(fencing);
      await Promise.all(fencing);
    },
    async confirm() {
      if (!(await isClosed())) throw refusal("Somebody has reset min-replicas-to-write on the source.");
    },
    async reopen() {
      if (!isOwned) return [];
      // These connections come first, since new ones need all nodes to be reachable.
      await Promise.allSettled(clients.map(unfence));
      if (isPaused) await tryOnAll(source, "CLIENT", "UNPAUSE");
      return liftFences(seed, store);
    },
    async complete() {
      if (!(await isClosed().catch(() => false))) throw refusal(`${LATE_WRITES}: its fence can't be confirmed.`);
      const isDone = await Promise.all(clients.map(disconnectClients)).then(Boolean, () => false);
      if (!isDone) warnings.push("The source's clients could not be disconnected. They can still read its old data.");
      await tryOnAll(source, "CLIENT", "UNPAUSE");
      await onReplicas(source, disconnectClients);
      return { warnings, unfenceCommand: (await unfenceCommand(clients[0] as Client))?.join(" ") };
    },
  };
}

/** Resolves with a warning for each replica that may still be fenced. */
export async function liftFences(seed: RedisAddress, store: StoreSide): Promise<readonly string[]> {
  await using source = await openSourceSide(seed);
  for (const { client } of source.primaries) await unfence(client);
  const replicas = await onReplicas(source, unfence);
  // If the store is away, the note stays, and the status asks for another run.
  await noteFence(store, false).catch(() => {});
  return replicas.map((replica) => `The replica ${replica} may still be fenced: check its min-replicas-to-write.`);
}

const disconnectClients = (client: Client): Promise<unknown> =>
  client.callAll(["normal", "pubsub"].map((type) => ["CLIENT", "KILL", "TYPE", type]));

/** Changes nothing on the source, and watches it for writes. */
export function stoppedWriters({ primaries }: SourceSide, exclusions: Exclusions): WriteBarrier {
  let watches: readonly WriteWatch[] = [];
  let isConclusive = true;
  const confirm = async (): Promise<void> => {
    const seen = await Promise.all(watches.map((watch) => watch.read()));
    isConclusive = seen.every(({ isComplete }) => isComplete);
    refuseWrites(seen);
  };
  return {
    wasClosed: false,
    async prepare() {
      watches = primaries.map((primary) => new WriteWatch(primary, exclusions));
      for (const watch of watches) await watch.start();
      await pause(QUIET_MS);
    },
    pause: async () => false,
    close: async () => {},
    confirm,
    isConclusive: () => isConclusive,
    reopen: async () => [],
    async complete() {
      await confirm().catch(() => {
        throw refusal(`${LATE_WRITES}: it ran write commands during the cutover, or stopped answering.`);
      });
      const unseen = "The source does not show all writes. One to a key after its last comparison would be missing.";
      return {
        warnings: [
          "The source is not fenced. Writes to it no longer reach the store.",
          ...(isConclusive ? [] : [unseen]),
        ],
      };
    },
    [Symbol.dispose]() {
      for (const watch of watches) watch[Symbol.dispose]();
    },
  };
}

function refuseWrites(seen: readonly SeenWrites[]): void {
  const names = [...new Set(seen.flatMap(({ commands }) => commands))].sort().join(", ").toUpperCase();
  const keys = seen.flatMap((each) => each.keys.map(describeKey)).join(", ");
  if (!names && !keys) return;
  const advice = keys
    ? `They changed ${keys}. Stop their clients, or migrate anew with --exclude.`
    : "Stop their clients.";
  throw refusal(`The source still runs write commands${names && `: ${names}`}. ${advice}`);
}

const refusal = (why: string): KvStoreError => new KvStoreError("refused", why);
