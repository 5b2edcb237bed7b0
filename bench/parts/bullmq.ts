/**
 * Jobs of BullMQ, whose Lua scripts change a hash, lists, sorted sets and a stream for each job. BullMQ is not a
 * dependency of this repository: `BULLMQ` names a folder in which it was installed (`npm install bullmq ioredis`).
 */

import { createRequire } from "node:module";
import { join } from "node:path";
import { inParallel } from "../harness/measure.ts";

export interface Job {
  readonly name: string;
  readonly timestamp: number;
}
interface Queue {
  add(name: string, data: object, options: object): Promise<Job>;
  getJobCounts(...states: string[]): Promise<Record<string, number>>;
  on(event: "error", listener: (error: Error) => void): this;
  obliterate(options: { readonly force: boolean }): Promise<void>;
  close(): Promise<void>;
}
interface Worker {
  on(event: "completed", listener: (job: Job) => void): void;
  on(event: "error", listener: (error: Error) => void): this;
  close(): Promise<void>;
}
type Process = (job: Job) => Promise<string>;
interface BullMq {
  readonly Queue: new (name: string, options: object) => Queue;
  readonly Worker: new (name: string, process: Process, options: object) => Worker;
}

const AT_ONCE = 50;

/** Whether BullMQ is there to be measured. */
export const hasBullMq = (): boolean => process.env.BULLMQ !== undefined;

const load = (name: string): unknown => createRequire(join(process.env.BULLMQ ?? "", "package.json"))(name);
export const loadBullMq = () => load("bullmq") as BullMq;
/** The copy whose connections BullMQ accepts. */
export const loadIoredis = () => load("ioredis") as typeof import("ioredis");

/**
 * Adds jobs, `AT_ONCE` at a time, while a worker processes as many at a time. Returns the milliseconds from each job's
 * creation until it was completed.
 */
export async function runJobs(port: number, jobs: number): Promise<number[]> {
  const bullmq = loadBullMq();
  const connection = { host: "127.0.0.1", port, maxRetriesPerRequest: null };
  const queue = new bullmq.Queue("bench", { connection });
  const worker = new bullmq.Worker("bench", async () => "done", { connection, concurrency: AT_ONCE });
  const latencies: number[] = [];
  try {
    const done = new Promise<void>((resolve, reject) => {
      worker.on("error", reject);
      worker.on("completed", ({ timestamp }) => {
        if (latencies.push(Date.now() - timestamp) === jobs) resolve();
      });
    });
    let left = jobs;
    const add = async (): Promise<void> => {
      while (left-- > 0) await queue.add("job", { to: "someone", text: "hello" }, { removeOnComplete: 1000 });
    };
    await Promise.all([done, inParallel(AT_ONCE, add)]);
  } finally {
    await worker.close();
    await queue.obliterate({ force: true });
    await queue.close();
  }
  return latencies;
}
