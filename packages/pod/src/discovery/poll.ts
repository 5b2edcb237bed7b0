/** The polling loop of discovery sources that can't be watched. */
import { Backoff } from "@coracle/kube";
import type { PodClock } from "../clock.ts";
import type { PeerReporter } from "./feed.ts";
import type { Peer } from "./types.ts";

/** One answer of a source that is polled. */
export interface Answer {
  readonly peers: readonly Peer[];
  /** When to ask again. */
  readonly nextInMs: number;
}

/** Polls until `signal` aborts. Failures are reported, and retried with back-off. */
export async function poll(
  query: () => Promise<Answer>,
  clock: PodClock,
  report: PeerReporter,
  signal: AbortSignal,
  maxRetryDelayMs: () => number = () => 10_000,
): Promise<void> {
  const backoff = new Backoff({ minMs: 250, maxMs: 10_000 });
  while (!signal.aborted) {
    let waitMs: number;
    try {
      const { peers, nextInMs } = await query();
      report.peers(peers);
      backoff.reset();
      waitMs = nextInMs;
    } catch (error) {
      waitMs = Math.min(backoff.next(), maxRetryDelayMs());
      report.failed(error, waitMs);
    }
    await sleep(waitMs, clock, signal);
  }
}

function sleep(ms: number, clock: PodClock, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const finish = () => {
      cancel();
      signal.removeEventListener("abort", finish);
      resolve();
    };
    const cancel = clock.after(ms, finish);
    signal.addEventListener("abort", finish, { once: true });
  });
}
