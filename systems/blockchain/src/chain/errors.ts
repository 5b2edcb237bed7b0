/** The errors of the chain's database. A refused block or header is not an error but a result: see `Rejection`. */
import type { Damage } from "@coracle/base/integrity";
import { BlockchainError, messageOf } from "../errors.ts";

export class ChainDamageError extends BlockchainError {
  readonly problem: string;
  /** Undefined if whoever found the problem knows no file. */
  readonly damage: Damage | undefined;

  constructor(problem: string, file: string | undefined, cause?: unknown) {
    super(
      "damaged",
      `The chain database is damaged: ${file ? `${file}: ` : ""}${problem}. It was left as it is. Wallets are not in it ` +
        "and are safe. The node fetches the chain anew once a peer has all blocks. If there is no such peer, put back a " +
        "copy of the database's folder, or set IGNORE_DAMAGE=true (bitcoind: -ignoredamage) to serve what is readable.",
      { cause },
    );
    this.problem = problem;
    this.damage = file === undefined ? undefined : { file, problem };
  }
}

export const damagedError = (problem: string, cause?: unknown): BlockchainError =>
  new ChainDamageError(problem, undefined, cause);

export const damagedFileError = (file: string, problem: string): BlockchainError => new ChainDamageError(problem, file);

export const diskFullError = (dir: string, cause?: unknown): BlockchainError =>
  new BlockchainError(
    "disk-full",
    `The disk that holds ${dir} is full. What was stored before is safe, and reads go on. ` +
      "Free space or enlarge the volume; the node goes on by itself then.",
    { cause },
  );

export const lockedError = (dir: string, cause: unknown): BlockchainError =>
  new BlockchainError(
    "locked",
    `Another process is using the chain database ${dir}. Nothing was changed. Stop that process, or choose another folder.`,
    { cause },
  );

export const forkPrunedError = (fork: number, tip: number, dir: string): BlockchainError =>
  new BlockchainError(
    "pruned",
    `A branch with more work than this node's chain leaves it at block ${fork}, and this node has pruned blocks that it ` +
      `must undo to follow. The chain ${dir} was left at block ${tip}; wallets are not in it and are safe. ` +
      "If the other branch is the right one, stop the node, move the folder away and start again: the node then " +
      "fetches the chain from its peers.",
  );

export const prunedBeforeError = (dir: string): BlockchainError =>
  new BlockchainError(
    "bad-config",
    `The chain database ${dir} has pruned blocks, but PRUNE=0 asks for all. It was left as it is. ` +
      "Set PRUNE as before, or move the folder away and start again: the node then fetches all blocks from its peers.",
  );

export const reopenedError = (): BlockchainError =>
  new BlockchainError(
    "busy",
    "The disk was full, so the chain database had to be opened again. Please try again in a moment.",
  );

export const closedError = (): BlockchainError => new BlockchainError("closed", "The chain is closed.");

/** All messages along the chain of causes. LevelDB's own message is the innermost. */
function messagesOf(error: unknown): string {
  const messages: string[] = [];
  for (
    let at: unknown = error;
    at !== undefined && messages.length < 8;
    at = at instanceof Error ? at.cause : undefined
  ) {
    messages.push(messageOf(at));
    if (at instanceof Error && "code" in at) messages.push(String(at.code));
  }
  return messages.join(": ");
}

/** Turns an error from LevelDB into one that tells the user what to do. */
export function asDatabaseError(error: unknown, dir: string): BlockchainError {
  if (error instanceof ChainDamageError && !error.damage) return new ChainDamageError(error.problem, dir, error.cause);
  if (error instanceof BlockchainError) return error;
  const messages = messagesOf(error);
  if (/No space left on device|ENOSPC|EDQUOT|quota exceeded/i.test(messages)) return diskFullError(dir, error);
  if (/LEVEL_LOCKED|already held by process|IO error: lock /.test(messages)) return lockedError(dir, error);
  // A table that is gone, or whose index points beyond its end, is an I/O error to LevelDB.
  const [corruption] = /Corruption: [^:]*|\d+\.ldb: (No such file|Invalid argument)/.exec(messages) ?? [];
  if (corruption) return new ChainDamageError(`it can't be read (${corruption})`, dir, error);
  return new BlockchainError("database", `The chain database ${dir} failed: ${messages}`, { cause: error });
}

/** For invalidating a block that can't be disconnected, because its undo data is not stored. */
export const notUndoableError = (): BlockchainError =>
  new BlockchainError(
    "bad-request",
    "The block was pruned, or is older than the snapshot, so this node could not undo it.",
  );
