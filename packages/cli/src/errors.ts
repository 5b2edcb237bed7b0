export const WRONG_USAGE = 2;
/** The exit code of the cluster's process if another cluster uses the folder, or is starting or stopping in it. */
export const FOLDER_IN_USE = 75;
/** The exit code of a drill (a fault-injection run) that was inconclusive. */
export const NO_VERDICT = 3;
/** The exit code that shells use for a command ended by SIGINT. */
export const INTERRUPTED = 130;

/**
 * An error that ends a command with a non-zero exit code. Only its message is shown, so it must say what happened, what
 * was kept, and what to do.
 */
export class CliError extends Error {
  override readonly name = "CliError";
  readonly exitCode: number;

  constructor(message: string, options: ErrorOptions & { readonly exitCode?: number } = {}) {
    super(message, options);
    this.exitCode = options.exitCode ?? 1;
  }
}

/** An error in the command line or in a user's settings. */
export const usageError = (message: string): CliError => new CliError(message, { exitCode: WRONG_USAGE });
