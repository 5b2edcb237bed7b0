export type BackupErrorCode =
  /** A URL, a time, a key file or another setting is invalid. */
  | "bad-setting"
  /** The destination does not exist, does not answer, or is too slow. Retry. */
  | "unavailable"
  /** The destination refuses the credentials. */
  | "denied"
  /** The destination, or a disk that a restore needs, has too little free space. */
  | "full"
  /** An object or a backup is not there. */
  | "missing"
  /** An object is truncated or altered. */
  | "damaged"
  /** The backup is encrypted, and no key or another key was given. */
  | "wrong-key"
  /** No backup covers the requested time. */
  | "out-of-range"
  /** The members no longer have the entries after a position, or have another history. A new base backup is needed. */
  | "log-gap"
  /** The command would destroy something that can't be brought back. Nothing was changed. */
  | "refused"
  /** A step of a backup or restore did not end in time. */
  | "timeout";

export class BackupError extends Error {
  override readonly name = "BackupError";
  readonly code: BackupErrorCode;

  constructor(code: BackupErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

export const isBackupError = (error: unknown, code?: BackupErrorCode): error is BackupError =>
  error instanceof Error &&
  error.name === "BackupError" &&
  (code === undefined || (error as BackupError).code === code);

/**
 * A `log-gap` that is not for lack of old entries: the members have less than the archive, or another history. Their
 * backups then go to a store of their own, so that they never displace the archived ones.
 */
export class DivergedError extends BackupError {
  readonly isDiverged = true;

  constructor(message: string, options?: ErrorOptions) {
    super("log-gap", message, options);
  }
}

/** A member has failed, or is away. Another member, or another attempt, may do better. */
export class MemberError extends BackupError {
  constructor(message: string, options?: ErrorOptions) {
    super("unavailable", message, options);
  }
}

export const isDiverged = (error: unknown): error is DivergedError =>
  isBackupError(error, "log-gap") && "isDiverged" in error;
