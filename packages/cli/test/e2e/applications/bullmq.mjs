// A producer and a worker. Its argument is BullMQ's path. See ../kvstore-applications.test.ts for what it prints.
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

const { Queue, Worker } = createRequire(import.meta.url)(process.argv[2]);
const connection = { url: process.env.REDIS_URL };
const report = (line) => void process.stdout.write(`${line}\n`);
const fail = (error) => report(`failed ${error.message}`);

// By default, a job whose fetch was cut off would run only a minute later.
const options = { connection, concurrency: 4, lockDuration: 15_000, stalledInterval: 3000 };
new Worker("jobs", async ({ data }) => report(`ran ${data}`), options).on("error", fail);

const queue = new Queue("jobs", { connection }).on("error", fail);
for (let number = 1; ; number++) {
  await sleep(200);
  // Unlike `add`, this calls its script in a pipeline, where ioredis does not recover from NOSCRIPT.
  await queue.addBulk([{ name: "numbered", data: number }]).then(() => report(`sent ${number}`), fail);
}
