/**
 * kvstore: a replicated key-value store with automatic failover. It is mainly a program (`kvstore server`, see
 * README.md). These exports are for tests, drills and tools that read its data.
 */
export { type BackupOptions, type BackupResult, backup } from "./cli/backup.ts";
export { Client, callOnce, type Target } from "./cli/client.ts";
export { readStatus } from "./cli/status.ts";
export { askOnce } from "./deprecated.ts";
export { KvStoreError, type KvStoreErrorCode } from "./errors.ts";
export { type Replica, type ReplicaOptions, startReplica } from "./node/replica.ts";
export { SETTINGS, type ServerSettings } from "./node/settings.ts";
export { decodeSnapshot, encodeSnapshot, type SnapshotHeader, type SnapshotPart } from "./store/snapshot.ts";
export { openStore, type Store } from "./store/store.ts";
