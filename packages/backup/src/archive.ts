/** Scheduled backups to a folder or an S3 bucket, and point-in-time recovery. */

export type { Chunks, Destination, StoredObject } from "./destination/types.ts";
export type {
  BackupSource,
  BackupSystem,
  BaseFacts,
  LogBatch,
  LogEntry,
  LogEvent,
  Position,
  RebuildTarget,
  RecoveryContext,
  ShardHistory,
} from "./source.ts";
