/** The load generator: concurrent clients that keep sending operations during faults, and record each outcome. */
import { setTimeout as delay } from "node:timers/promises";
import type { Random } from "@coracle/sim";
import { DrillError } from "./errors.ts";
import { createNames } from "./names.ts";
import type { Access, DrillPlugin, OperationKind, Outcome } from "./plugin.ts";
import type { HistoryRecorder } from "./recorder.ts";

/** Think time between a client's operations. It leaves CPU time to the system, and keeps histories checkable. */
const THINK_MS = 4;
/** Pause after a failure. */
const RETRY_MS = 25;
const MAX_READ_BACK_TRIES = 400;
/** Each unreadable key takes ten seconds or more, and there are thousands. So a reader stops after this many in a row. */
const MAX_UNREAD_IN_A_ROW = 3;

export interface LoadOptions<State, In, Out> {
  readonly plugin: DrillPlugin<State, In, Out>;
  readonly access: Access;
  readonly recorder: HistoryRecorder<In, Out>;
  readonly random: Random;
  readonly clients: number;
  /** Relative weights of the operations, by name. */
  readonly mix: Readonly<Record<string, number>>;
  readonly prefix: string;
  readonly signal?: AbortSignal | undefined;
}

export interface Load {
  /** Stops every client after its current operation. */
  stop(): Promise<void>;
}

export function startLoad<State, In, Out>(options: LoadOptions<State, In, Out>): Load {
  const { plugin, recorder, random, clients, prefix } = options;
  const names = createNames(prefix, random.fork());
  const pick = operationPicker(plugin.operations, options.mix);
  let isStopping = false;
  const run = async (id: string, clientRandom: Random): Promise<void> => {
    const client = plugin.connect(options.access);
    try {
      while (!isStopping) {
        const { plan, isWrite } = pick(clientRandom);
        const { key, input } = plan(names, clientRandom);
        const calledAt = recorder.now();
        const outcome = await client.perform(key, input);
        recorder.record({ client: id, key, input, calledAt }, isWrite, outcome);
        await delay(outcome.kind === "done" ? THINK_MS : RETRY_MS);
      }
    } finally {
      client.close();
    }
  };
  // An unhandled rejection would end the process with a fault still in force, so a plug-in's error waits for `stop`.
  const running = Promise.allSettled(Array.from({ length: clients }, (_, n) => run(`c${n}`, random.fork())));
  return {
    stop: async () => {
      isStopping = true;
      for (const result of await running) if (result.status === "rejected") throw result.reason;
    },
  };
}

/** Returns a weighted random picker. Throws `bad-plan` for an unknown operation, and for a mix without writes. */
export function operationPicker<In>(
  operations: Readonly<Record<string, OperationKind<In>>>,
  mix: Readonly<Record<string, number>>,
): (random: Random) => OperationKind<In> {
  const shares = Object.entries(mix).map(([name, share]) => {
    const operation = operations[name];
    if (!operation)
      throw new DrillError(
        "bad-plan",
        `There is no operation ${name}. This system has: ${Object.keys(operations).join(", ")}.`,
      );
    return { operation, share };
  });
  const total = shares.reduce((sum, { share }) => sum + share, 0);
  if (!(total > 0)) throw new DrillError("bad-plan", "The mix of operations is empty.");
  // Recovery is measured by writes, so without any the drill would call the system broken.
  if (!shares.some(({ operation, share }) => operation.isWrite && share > 0)) {
    const writes = Object.keys(operations).filter((name) => operations[name]?.isWrite);
    throw new DrillError("bad-plan", `The mix of operations has no write. Add one of: ${writes.join(", ")}.`);
  }
  return (random) => {
    let remainingWeight = random.next() * total;
    for (const { operation, share } of shares) {
      remainingWeight -= share;
      if (remainingWeight < 0) return operation;
    }
    return (shares.at(-1) as (typeof shares)[number]).operation;
  };
}

/**
 * Reads every key that was written, so that the final state of each is known. Resolves with the keys that could not be
 * read. Rejects if `signal` aborts.
 */
export async function readBack<State, In, Out>(options: LoadOptions<State, In, Out>): Promise<string[]> {
  const { plugin, access, recorder, clients, signal } = options;
  const keys = [...new Set(recorder.history.map(({ key }) => key))];
  const unread: string[] = [];
  const run = async (): Promise<void> => {
    const client = plugin.connect(access, "read-back");
    let unreadInARow = 0;
    for (let key = keys.pop(); key !== undefined && !signal?.aborted; key = keys.pop()) {
      const calledAt = recorder.now();
      const outcome = await retryUntilAnswered(() => client.perform(key as string, plugin.readBack), signal);
      if (outcome.kind !== "done") unread.push(key);
      else
        recorder.history.push({
          client: READER,
          key,
          input: plugin.readBack,
          calledAt,
          returnedAt: recorder.now(),
          output: outcome.output,
        });
      unreadInARow = outcome.kind === "done" ? 0 : unreadInARow + 1;
      if (unreadInARow === MAX_UNREAD_IN_A_ROW) break;
    }
    client.close();
  };
  await Promise.all(Array.from({ length: clients }, run));
  signal?.throwIfAborted();
  return [...unread, ...keys];
}

/** Name of the client that reads everything back. */
export const READER = "reader";

async function retryUntilAnswered<Out>(
  call: () => Promise<Outcome<Out>>,
  signal: AbortSignal | undefined,
): Promise<Outcome<Out>> {
  for (let triesLeft = MAX_READ_BACK_TRIES; ; triesLeft--) {
    const outcome = await call();
    if (outcome.kind === "done" || triesLeft === 0 || signal?.aborted) return outcome;
    await delay(RETRY_MS);
  }
}
