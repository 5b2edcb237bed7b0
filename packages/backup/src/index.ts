/**
 * Backups of stateful systems. This entry point has what a system needs to save and restore itself through its pods.
 * `@coracle/backup/archive` has scheduled backups to a folder or an S3 bucket, and point-in-time recovery.
 */

export { formatBytes } from "@coracle/base";
export { claimsOfPod, copiesOf, deleteClaims, membersLike } from "@coracle/kube/members";
export { BackupError, type BackupErrorCode, DivergedError, isBackupError, isDiverged } from "./errors.ts";
export { isLocalFailure } from "./local-failure.ts";
export type {
  BackupContext,
  BackupModule,
  BackupResult,
  DestructiveAction,
  Loss,
  Restart,
  RestoreOptions,
  SaveKeysOptions,
  SaveOptions,
} from "./module.ts";
export { type ApiServerAccess, execWithStreams, KILLED, type PodExec } from "./pods/exec.ts";
export { JSON_LINES_VARIABLE, parsePodLine, progressLine, readReport, wantsJsonLines } from "./pods/lines.ts";
export { olderKeptIn, olderReplacedIn } from "./pods/older-lines.ts";
export { copyOutput, readOutput, runWithProgress } from "./pods/output.ts";
export { requireRoom, requireRoomOfStopped } from "./pods/room.ts";
export { linkAside, moveAside, removeFolder, unlinkAside } from "./pods/set-aside.ts";
export { removeObject, withPod } from "./pods/temporary-pod.ts";
export { claimOf, volumePodOf } from "./pods/volume-pod.ts";
export { untilRunning, waitFor } from "./pods/wait.ts";
export { type StoppedRestore, whileStopped } from "./pods/while-stopped.ts";
export {
  isInRestore,
  podsOf,
  REPLICAS_ANNOTATION,
  replicasOf,
  resizeWorkload,
  resumeWorkload,
  stopWorkload,
  type Workload,
  workloadOf,
} from "./pods/workloads.ts";
export { counted, Progress, type StepSize } from "./progress.ts";
export { removeAtExit } from "./remove-at-exit.ts";
export { saveFolder } from "./save-folder.ts";
