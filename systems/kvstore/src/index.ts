/**
 * kvstore: a replicated key-value store with automatic failover. It is mainly a program (`kvstore server`, see
 * README.md). These exports are for tests, drills and tools that read its data.
 */
export { type BackupResult, backup } from "./backup/backup.ts";
export type { BackupOptions } from "./backup/backup-options.ts";
export { Client, callOnce, type Target } from "./client/client.ts";
export { readStatus } from "./client/status.ts";
export { askOnce } from "./deprecated.ts";
export { KvStoreError, type KvStoreErrorCode } from "./errors.ts";
export { startReplica } from "./node/replica.ts";
export type { ReplicaOptions } from "./node/replica-options.ts";
export type { Replica } from "./node/running-replica.ts";
export { SETTINGS, type ServerSettings } from "./node/settings.ts";
export { decodeSnapshot, encodeSnapshot, type SnapshotHeader, type SnapshotPart } from "./store/snapshot.ts";
export { openStore, type Store } from "./store/store.ts";
