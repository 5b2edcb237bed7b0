/** Runs the follower with real sockets, files and time. */

import { addAbortListener, setMaxListeners } from "node:events";
import { isNoSpace } from "@coracle/base";
import { pause } from "@coracle/base/async";
import type { Target } from "../client/client.ts";
import { KvStoreError } from "../errors.ts";
import { addressOf, type RedisAddress } from "../redis/connection.ts";
import { ReplicaLink } from "../redis/replica-link.ts";
import { itemsOf } from "../reply.ts";
import { findCommand } from "../server/commands/commands.ts";
import { keysOf } from "../server/keys-of.ts";
import { randomId } from "./begin.ts";
import { findForbidden, whyNoReplication } from "./check/facts.ts";
import { readExclusions } from "./exclusions.ts";
import type { Environment, Source } from "./follow/environment.ts";
import type { FollowEvent } from "./follow/events.ts";
import { isTransient } from "./follow/failures.ts";
import { Follower, type FollowOutcome } from "./follow/follower.ts";
import { historyIn } from "./follow/resume.ts";
import type { KeysOf } from "./follow/router.ts";
import { SpoolFolder } from "./follow/spool-folder.ts";
import { ImportClient, openImportClients } from "./import-client.ts";
import { KeyReader } from "./key-reader.ts";
import { Scanner } from "./scan/scanner.ts";
import { closeAll } from "./sides.ts";
import { askSource, readSource } from "./source.ts";
import { isPrimary, readSourceInfo } from "./source-info.ts";

export interface FollowOptions {
  readonly source: RedisAddress;
  readonly target: Target;
  /** The folder of the spool. It needs room for the source's dumps, and for `maxSpoolBytes`. */
  readonly dir: string;
  /** For commands that the store has yet to apply. Further ones wait in the source's output buffer. Default: 1 GiB. */
  readonly maxSpoolBytes?: number | undefined;
  /** Leaves out unsupported data that is no key, such as a module's indexes. */
  readonly skipsUnsupported?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly onEvent?: ((event: FollowEvent) => void) | undefined;
}

const DEFAULT_SPOOL_BYTES = 2 ** 30;
/** How long a follower that is told to stop tries to record that in the store. */
const STOP_GRACE_MS = 2000;
const RETRY_REPORT_INTERVAL_MS = 5000;

/**
 * Follows the source for the migration that has begun in the store, until that ends or the signal aborts. It waits out
 * breaks of either side. Rejects with `refused` if the source denies what that needs, or the store can't take its data, and
 * with `locked` once another follower takes over.
 */
export async function follow(options: FollowOptions): Promise<FollowOutcome> {
  const { dir, maxSpoolBytes = DEFAULT_SPOOL_BYTES, signal = new AbortController().signal } = options;
  await using folder = await SpoolFolder.lock(dir, maxSpoolBytes);
  try {
    const outcome = await followWith(folder, options, signal);
    if (outcome !== "stopped") await folder.removeAllBut([]);
    return outcome;
  } catch (cause) {
    if (signal.aborted) return "stopped";
    if (!isNoSpace(cause)) throw cause;
    const text = `${dir} has no room for the source's dump. The source is unharmed. Follow with a larger disk.`;
    throw new KvStoreError("disk-full", text, { cause });
  }
}

async function followWith(folder: SpoolFolder, options: FollowOptions, signal: AbortSignal): Promise<FollowOutcome> {
  const { source, target, skipsUnsupported = false, onEvent = () => {} } = options;
  const closing = new AbortController();
  setMaxListeners(Number.POSITIVE_INFINITY, closing.signal);
  using _ = addAbortListener(signal, () => void pause(STOP_GRACE_MS, closing.signal).then(() => closing.abort()));
  let shards: readonly ImportClient[] = [];
  try {
    const retries = {
      signal: closing.signal,
      retryMs: Number.POSITIVE_INFINITY,
      onRetry: throttled((message) => onEvent({ kind: "retrying", message })),
    };
    shards = await openImportClients(target, retries);
    const first = shards[0] as ImportClient;
    await using heartbeats = new ImportClient(target, first.shard, undefined, retries);
    const environment: Environment = {
      source: sourceAt(source),
      shards,
      heartbeats,
      keysOf: keysOfCommand,
      exclusions: await readExclusions(first),
      skipsUnsupported,
      openSpools: (streams) => folder.open(streams, (dir) => onEvent({ kind: "damaged", dir })),
      openScanner: (feed) => new Scanner({ ...environment, shards }, feed),
      randomId,
      now: () => performance.now(),
      pause,
      onEvent,
    };
    return await new Follower(environment).run(signal);
  } finally {
    closing.abort();
    await closeAll(shards);
  }
}

function throttled(report: (message: string) => void): (message: string) => void {
  let quietUntil = 0;
  return (message) => {
    if (performance.now() < quietUntil) return;
    quietUntil = performance.now() + RETRY_REPORT_INTERVAL_MS;
    report(message);
  };
}

/** Clients can't send these here, but a shard translates them. Each has its key at this index. */
const TRANSLATED = new Map([
  ["RESTORE-ASKING", 0],
  ["PFDEBUG", 1],
]);

const keysOfCommand: KeysOf = (name, args) => {
  const command = findCommand(name);
  if (command) return keysOf(command, args);
  const index = TRANSLATED.get(name);
  return index === undefined ? undefined : args.slice(index, index + 1);
};

function sourceAt(seed: RedisAddress): Source {
  let fallbacks: readonly RedisAddress[] = [];
  return {
    async topology(signal) {
      const topology = await readSource(seed, { fallbacks, signal });
      fallbacks = topology.nodes;
      return topology;
    },
    async history(node, signal) {
      const info = await askSource(node, "INFO", readSourceInfo, signal);
      // Until it has loaded its data, a server shows a replication ID that it won't keep.
      if (isPrimary(info) && info.loading !== "1") return historyIn(info);
      throw new KvStoreError("connection", `The Redis at ${addressOf(node)} is loading, or no longer a primary.`);
    },
    connect: ReplicaLink.open,
    allowsReplication: async (node, signal) => !whyNoReplication(await askSource(node, "INFO", findForbidden, signal)),
    async readKeys(node, ids, signal) {
      await using reader = new KeyReader(node, signal);
      return await reader.readAtomically(ids);
    },
    keysOf: (node, words, signal) =>
      askSource(node, "COMMAND GETKEYS", (client) => client.call("COMMAND", "GETKEYS", ...words), signal).then(
        (reply) => itemsOf(reply) as readonly Buffer[],
        (error: unknown) => (isTransient(error) ? Promise.reject(error) : []),
      ),
  };
}
