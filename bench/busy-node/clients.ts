/** Clients that each have one write under way, and connect again after a failure or a timeout. */
import { setTimeout as sleep } from "node:timers/promises";
import { inParallel } from "../harness/measure.ts";

/** The first delay of ioredis. */
const RETRY_MS = 50;

export interface Writer {
  /** Resolves with the kind of failure, or with undefined for an acknowledgement; at the latest after `close`. */
  write(): Promise<string | undefined>;
  close(): void;
}

export interface Outcome {
  writes: number;
  timeouts: number;
  /** The clients that got any acknowledgement. */
  readonly served: Set<number>;
  /** How often each other kind of failure came. */
  readonly failures: Map<string, number>;
  /** The longest time in which no client got an acknowledgement. */
  silenceMs: number;
}

/** `timeoutMs` includes the time to connect. What is under way at the end counts as nothing. */
export async function runClients(
  connect: (client: number) => Promise<Writer>,
  { clients, seconds, timeoutMs }: { readonly clients: number; readonly seconds: number; readonly timeoutMs: number },
): Promise<Outcome> {
  const outcome = {
    writes: 0,
    timeouts: 0,
    served: new Set<number>(),
    failures: new Map<string, number>(),
    silenceMs: 0,
  };
  let heardAt = performance.now();
  const end = heardAt + 1000 * seconds;
  const hear = (now: number): void => {
    outcome.silenceMs = Math.max(outcome.silenceMs, now - heardAt);
    heardAt = now;
  };

  async function writeUntilFailure(client: number, writer: Writer): Promise<void> {
    let hasTimedOut = false;
    const giveUp = (): void => {
      hasTimedOut = true;
      writer.close();
    };
    const timeout = setTimeout(giveUp, Math.min(timeoutMs, 2000 * seconds));
    const deadline = setTimeout(giveUp, end - performance.now() + RETRY_MS);
    let failure = await writer.write();
    for (; !failure && performance.now() < end; failure = await writer.write()) {
      outcome.writes++;
      outcome.served.add(client);
      hear(performance.now());
      timeout.refresh();
    }
    clearTimeout(timeout);
    clearTimeout(deadline);
    writer.close();
    if (!failure || performance.now() >= end) return;
    if (hasTimedOut) return void outcome.timeouts++;
    outcome.failures.set(failure, (outcome.failures.get(failure) ?? 0) + 1);
    await sleep(RETRY_MS);
  }

  await inParallel(clients, async (client) => {
    while (performance.now() < end) await writeUntilFailure(client, await connect(client));
  });
  hear(end);
  return outcome;
}
