/** The steps of a restore, and how far it has come. */
import { Progress } from "@coracle/backup";

export const STEPS = {
  checking: "reading and checking the backup",
  measuring: "checking the members' room",
  sending: "sending the keys",
  comparing: "reading the keys back",
  replacing: "saving the present keys, if any, and replacing them",
} as const;

export class RestoreProgress extends Progress {
  /** The parts that the members have confirmed and will keep, in all attempts. */
  storedParts = 0;
  /** For what the user should know before any key is sent. */
  warn: ((line: string) => void) | undefined;
  /** Once it is aborted, no further part is sent. */
  readonly signal: AbortSignal | undefined;

  constructor(signal?: AbortSignal) {
    super(Object.values(STEPS));
    this.signal = signal;
  }
}

/** Runs the restore, and reports its step every few seconds. */
export function withProgress<T>(
  write: (line: string) => void,
  run: (progress: RestoreProgress) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const progress = new RestoreProgress(signal);
  progress.warn = write;
  return progress.reportDuring(write, () => run(progress));
}
