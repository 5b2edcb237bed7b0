/** A counter and a queue, which switch from the source to the store as docs/kvstore/migrate.md describes. */

import { deepStrictEqual, strictEqual } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { createSerialQueue } from "@coracle/base/async";
import { until } from "@coracle/testing";
import type { Cluster, Redis } from "ioredis";
import { type Job, loadBullMq } from "../parts/bullmq.ts";

type Connection = Redis | Cluster;

export interface Rates {
  readonly jobs: number;
  readonly increments: number;
}

const RETRY_MS = 10;

/** Calls `step` with 1, 2 and so on, at most `perSecond` times a second. `stop` rejects if a step has. */
export function repeat(perSecond: number, step: (n: number) => Promise<unknown>) {
  const state = { done: 0, slowestMs: 0, isStopped: false };
  const running = (async () => {
    while (!state.isStopped) {
      const start = performance.now();
      await step(state.done + 1);
      const tookMs = performance.now() - start;
      [state.done, state.slowestMs] = [state.done + 1, Math.max(state.slowestMs, tookMs)];
      await sleep(Math.max(0, 1000 / perSecond - tookMs));
    }
  })();
  running.catch(() => {});
  const stop = (): Promise<void> => {
    state.isStopped = true;
    return running;
  };
  return Object.assign(state, { stop });
}

/** Uses the first side until it is fenced. Both errors mean that the command did not run, so nothing else is retried. */
function switching<T>(sides: readonly T[]) {
  let current = sides[0] as T;
  const inOrder = createSerialQueue();
  const attempt = async <R>(work: (side: T) => Promise<R>): Promise<R> => {
    for (;;) {
      try {
        return await work(current);
      } catch (error) {
        if (!/NOREPLICAS|LOADING/.test(String(error))) throw error;
        current = sides.at(/NOREPLICAS/.test(String(error)) ? -1 : 0) as T;
        await sleep(RETRY_MS);
      }
    }
  };
  return {
    run: <R>(work: (side: T) => Promise<R>) => inOrder(() => attempt(work)),
    /** No work runs during the cutover, and all later work goes to the last side. */
    switchAfter: <R>(cutover: () => Promise<R>) =>
      inOrder(async () => {
        const result = await cutover();
        current = sides.at(-1) as T;
        return result;
      }),
  };
}

export function startApplication(source: Connection, rates: Rates) {
  const { Queue, Worker } = loadBullMq();
  const optionsFor = (connection: Connection) => ({ connection, prefix: "{mail}", concurrency: 4 });
  const queueOn = (connection: Connection) => new Queue("jobs", optionsFor(connection)).on("error", () => {});
  const runs = new Map<string, number>();
  const work = async ({ name }: Job): Promise<string> => {
    runs.set(name, (runs.get(name) ?? 0) + 1);
    return "done";
  };
  const workerOn = (connection: Connection) => new Worker("jobs", work, optionsFor(connection)).on("error", () => {});

  const [connections, queues] = [[source], [queueOn(source)]];
  const [counting, adding] = [switching(connections), switching(queues)];
  const counter = repeat(rates.increments, async (n) =>
    strictEqual(await counting.run((side) => side.incr("counter")), n),
  );
  // The jobs have no ids of their own, by which BullMQ would hide a doubled one.
  const producer = repeat(rates.jobs, (n) =>
    adding.run((queue) => queue.add(`${n}`, {}, { delay: n % 10 === 0 ? 2000 : 0 })),
  );
  let worker = workerOn(source);

  return {
    counter,
    producer,
    /** Not before the migration has begun: a queue would write a key to the empty store. */
    prepare(store: Connection): void {
      connections.push(store);
      queues.push(queueOn(store));
    },
    /** For a source that can't be fenced. */
    switchAfter: <R>(cutover: () => Promise<R>) => counting.switchAfter(() => adding.switchAfter(cutover)),
    /** A job that was active at the cutover could not be completed, and would run again. */
    stopWorker: () => worker.close(),
    startWorker(store: Connection): void {
      worker = workerOn(store);
    },
    /** Throws unless each acknowledged increment and job took effect once, and some of them in the store. */
    async finish(store: Connection): Promise<void> {
      const newQueue = queueOn(store);
      await Promise.all([counter.stop(), producer.stop()]);
      const readCounts = () => newQueue.getJobCounts("waiting", "delayed", "active", "failed");
      await until(async () => Object.values(await readCounts()).every((count) => count === 0), "the queue to empty");
      await worker.close();
      deepStrictEqual(runs, new Map(Array.from({ length: producer.done }, (_, i) => [`${i + 1}`, 1])));
      deepStrictEqual(await newQueue.getJobCounts("completed"), { completed: producer.done });
      for (const [key, { done }] of [
        ["counter", counter],
        ["{mail}:jobs:id", producer],
      ] as const) {
        strictEqual(Number(await store.get(key)), done);
        strictEqual(Number(await source.get(key)) < done, true, `${key} did not go on in the store.`);
      }
    },
  };
}
