/** Reports the progress of a restore. */
import type { ReplaceOptions } from "./replace.ts";

const REPORT_EVERY_MS = 3000;
const MIB = 1024 * 1024;

export class RestoreProgress {
  step = "reading and checking the backup";
  #sentBytes = 0;
  #sending = 0;
  readonly #signal: AbortSignal | undefined;

  /** Once the signal is aborted, no further part is sent. */
  constructor(signal?: AbortSignal) {
    this.#signal = signal;
  }

  /** Wraps `send`, to count what it sends. Several shards may be sending at once. */
  counted(send: ReplaceOptions["send"]): ReplaceOptions["send"] {
    return async (sendPart, maxBytes) => {
      this.#sending++;
      await send((word, words) => {
        this.#signal?.throwIfAborted();
        for (const { length } of words) this.#sentBytes += length;
        this.step = `sending the keys, ${Math.floor(this.#sentBytes / MIB)} MiB so far`;
        return sendPart(word, words);
      }, maxBytes).finally(() => this.#sending--);
      if (this.#sending === 0) this.step = "saving the present keys, if any, and replacing them";
    };
  }
}

/** Runs the restore, and reports its step every few seconds. */
export async function withProgress<T>(
  write: (line: string) => void,
  run: (progress: RestoreProgress) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const progress = new RestoreProgress(signal);
  const timer = setInterval(() => write(progress.step), REPORT_EVERY_MS);
  try {
    return await run(progress);
  } finally {
    clearInterval(timer);
  }
}
