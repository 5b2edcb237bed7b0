/**
 * An imitation of a program such as nginx or wget. They exist because images contain such programs, but the machine may
 * lack them. They run inside the container like any other program, with the pod's environment and `network/preload`. So
 * they use the cluster's DNS and the pod's address with any isolation.
 */
export interface BuiltInProgram {
  /** Resolves with the exit code; servers keep running. Rejects with UsageError for unknown arguments. */
  readonly run: (args: readonly string[]) => Promise<number>;
}

/** Invalid arguments. The message is printed without a stack trace, and the exit code is 1. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

export const printLine = (line: string): void => void process.stdout.write(`${line}\n`);

export const printError = (line: string): void => void process.stderr.write(`${line}\n`);

/** The environment variable with the path of the machine's curl, for the program that replaces it. */
export const REAL_CURL = "CORACLE_REAL_CURL";
