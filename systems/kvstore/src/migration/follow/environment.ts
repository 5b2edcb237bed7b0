/** All that the follower uses of the world. run-follower.ts supplies sockets, files and timers; a simulation its own. */
import type { Words } from "../../rdb/commands.ts";
import type { RedisAddress } from "../../redis/connection.ts";
import type { ReplicaLink } from "../../redis/replica-link.ts";
import type { Exclusions } from "../exclusions.ts";
import type { ImportClient } from "../import-client.ts";
import type { KeyId } from "../key-id.ts";
import type { KeyDumps } from "../key-reader.ts";
import type { SourceTopology } from "../source.ts";
import type { FollowEvent } from "./events.ts";
import type { Feed, FeedOptions } from "./feed.ts";
import type { History } from "./resume.ts";
import type { KeysOf } from "./router.ts";
import type { SpoolFiles } from "./spool.ts";

export type Shard = Pick<ImportClient, "shard" | "slots" | "status" | "restart" | "apply" | "note">;

export type Link = Pick<ReplicaLink, "psync" | "dump" | "read" | "acknowledge"> & Disposable;

export interface Source {
  topology(signal: AbortSignal): Promise<SourceTopology>;
  /** Rejects with `connection` unless the node is a primary that has loaded its data. */
  history(node: RedisAddress, signal: AbortSignal): Promise<History>;
  connect(node: RedisAddress, signal: AbortSignal): Promise<Link>;
  allowsReplication(node: RedisAddress, signal: AbortSignal): Promise<boolean>;
  /** At least one of the keys, each as it was at exactly its point. */
  readKeys(node: RedisAddress, ids: readonly KeyId[], signal: AbortSignal): Promise<KeyDumps[]>;
  /** Of a command. Empty if the source does not tell. */
  keysOf(node: RedisAddress, words: Words, signal: AbortSignal): Promise<readonly Buffer[]>;
}

export interface Environment {
  readonly source: Source;
  /** They retry through the store's failovers by themselves. */
  readonly shards: readonly Shard[];
  /** The first shard again, on a connection where no batch is in the way. */
  readonly heartbeats: Pick<Shard, "status" | "note">;
  readonly keysOf: KeysOf;
  readonly exclusions: Exclusions;
  readonly skipsUnsupported: boolean;
  /** The files of these streams, in their order. Closes those of the last call, and removes those of other streams. */
  openSpools(streams: readonly string[]): Promise<readonly SpoolFiles[]>;
  /** For a primary that forbids replication. */
  openScanner(options: FeedOptions): Feed;
  randomId(): string;
  now(): number;
  /** Resolves with false if the signal aborts. */
  pause(ms: number, signal: AbortSignal): Promise<boolean>;
  onEvent(event: FollowEvent): void;
}
