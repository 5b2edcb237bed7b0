import { eventually, poll } from "@coracle/testing";
import { Redis } from "ioredis";
import type { Pod } from "kubernetes-types/core/v1.js";
import { RESTORE, restore } from "./operator.ts";
import { type Site, TIMEOUT_MS } from "./site.ts";
import { describeDisasters } from "./table.ts";

async function call({ status }: Pod, command: string, ...words: string[]): Promise<unknown> {
  if (!status.podIP) throw new TypeError("The pod has no address yet.");
  const options = { lazyConnect: true, enableReadyCheck: false, retryStrategy: null, commandTimeout: 15_000 };
  const redis = new Redis(5555, status.podIP, options).on("error", () => {});
  try {
    await redis.connect();
    return await redis.call(command, ...words);
  } finally {
    redis.disconnect();
  }
}

/** The key `invoice` belongs to shard 1, and `b` to shard 0. */
async function loseShardTwice(site: Site): Promise<string> {
  const client = (words: string, answer: string) =>
    eventually(
      () => site.kubectl(`exec kvstore-0 -- kvstore ${words}`),
      (printed) => printed.includes(answer),
      TIMEOUT_MS,
    );
  await site.ok(`${site.command("scale")} --shards 2 --members 1`);
  await client("put invoice sent", "");
  await site.backUp();
  const commands = [];
  for (const round of ["first", "second"]) {
    await site.kubectl("delete pvc/data-kvstore-1 pod/kvstore-1");
    await client(`put b ${round}`, "");
    const [named] = RESTORE.exec(await poll(site.status, (status) => RESTORE.test(status), TIMEOUT_MS));
    commands.push(await restore(site, named));
    await client("read invoice", "sent");
    await client("read b", round);
  }
  return `the other shard keeps its newer writes, after: ${commands.join(", then ")}`;
}

describeDisasters({
  name: "kvstore",
  program: "kvstore",
  sets: /^kvstore$/,
  canStartEmpty: true,
  write: (site, mark) =>
    eventually(
      async () => Promise.any((await site.members()).map((pod) => call(pod, "SET", mark, mark))),
      undefined,
      TIMEOUT_MS,
    ),
  read: (_, member, marks) => call(member, "MGET", ...marks) as Promise<string[]>,
  moreRows: { "the same shard lost twice": loseShardTwice },
});
