/**
 * Scheduled backups to a folder or an S3 bucket, and point-in-time recovery. One extra pod, the agent, reads what the
 * members have committed, and writes base backups and segments of the log. A recovery takes the last base backup before
 * the chosen moment, and replays the log from there.
 *
 * - Members never talk to the bucket. One that kept its log until it is archived would fill its disk while the bucket
 *   is away. The price of a long outage is a gap, which is recorded and followed by a base backup.
 * - The agent has only public keys, so its pod and the bucket together open no backup. Hence what it needs to resume
 *   and to prune is unencrypted, and a trial restore runs in a pod of its own.
 * - There is no lock (catalogue/branches.ts), and no index but the objects' names (format/names.ts). An index object
 *   would have to change, and could disagree with the data.
 * - A restore that goes through the members' log does not end the archive, so the moments before it remain its undo.
 *
 * @format backups: The archive
 * What a backup agent writes to a bucket or folder, below `SYSTEM/STORE/`. A named installation has its archive in
 * `installations/NAME/`. Encryption uses the age format, version 1. An object in a newer format is refused, with an
 * error that names it. Retention never deletes a base backup in a newer format.
 * @since 0.2.0: format 1. Older releases can't read it, but `PROGRAM backups fetch` turns it into an ordinary backup.
 */

export type { Findings } from "./agent/findings.ts";
export { type BackupNowOptions, type BackupNowResult, backupNow } from "./agent/now.ts";
export { type AgentOptions, type BackupAgent, startAgent } from "./agent/start.ts";
export type { AgentError, AgentOperation, AgentStatus, ShardStatus } from "./agent/status.ts";
export { type BackupListing, listBackups } from "./catalogue/list.ts";
export {
  type BaseSummary,
  describeLastBases,
  type EventSummary,
  type GapSummary,
  type StoreListing,
} from "./catalogue/listing.ts";
export type { TimeRange } from "./catalogue/ranges.ts";
export { type ChainBackups, chainBackupSystem, type PartialChain } from "./chain-system.ts";
export type { CommandIo } from "./command/inputs.ts";
export { runBackupsCommand } from "./command/run.ts";
export { readCaBundle } from "./destination/ca-bundle.ts";
export { openBackups } from "./destination/installation.ts";
export { locateArchive, mayBeArchivePart, storeOf } from "./destination/locate.ts";
export { openDestination } from "./destination/open.ts";
export { type ProxyVariables, parseProxy, proxyFor, proxyVariablesIn } from "./destination/proxy.ts";
export type { Chunks, Destination, StoredObject } from "./destination/types.ts";
export { isDestinationUrl, parseDestination } from "./destination/url.ts";
export { generateKeyFile, objectionToRecipients, parseIdentities, parseRecipients } from "./encryption.ts";
export { type FolderBackups, folderBackupSystem } from "./folder-system.ts";
export { type InstallResult, installBackup, previewInstall } from "./install/install.ts";
export type { InstallOptions } from "./install/plan.ts";
export { fingerprintOf, formatLocation, isSamePlace, type Location } from "./location.ts";
export { parseTime } from "./parse-time.ts";
export { countBytes } from "./progress.ts";
export { type ArchiveOptions, type FetchResult, fetchBackup } from "./recovery/fetch.ts";
export { type RestoreBackupOptions, type RestoreResult, restoreBackup } from "./recovery/restore.ts";
export { unpackBackup } from "./recovery/stream.ts";
export { type VerifyCheck, type VerifyOptions, type VerifyResult, verifyBackups } from "./recovery/verify.ts";
export { checkEncryption, checkSchedule, parseClosing, parseInterval, parseRetention } from "./settings.ts";
export type {
  ArchivedBlocks,
  BackupSource,
  BackupSystem,
  BaseFacts,
  BaseTools,
  ChainGap,
  ChainMember,
  ChainPart,
  ClosedState,
  ContentPart,
  ContentReplay,
  FirstLoad,
  InstallPeer,
  InstallSurvey,
  InstallSystem,
  LogBatch,
  LogEntry,
  LogEvent,
  Position,
  RebuildTarget,
  RecoveryContext,
  ReplayedContent,
  ShardFacts,
  ShardHistory,
  SourceMember,
  StagedCopy,
  SurveyOptions,
  Unsuited,
} from "./source.ts";
export type { SourceBackups } from "./standby/source-backups.ts";
export { sourceEnvOf } from "./standby/source-env.ts";
export {
  describeStandbySource,
  type PromoteOptions,
  promote,
  type Standby,
  type StandbyOptions,
  startStandby,
} from "./standby/standby.ts";
export type { PromoteResult, StandbyStatus } from "./standby/status.ts";
export { tryWriting } from "./standby/try-writing.ts";
export type { Advice } from "./succession/advice.ts";
export type { Trust } from "./succession/obey.ts";
export type { SuccessionStatus } from "./succession/status.ts";
