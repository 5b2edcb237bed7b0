/** How the two stores are written and read. */
import { eventually } from "@coracle/testing";
import { Redis } from "ioredis";
import type { Pod } from "kubernetes-types/core/v1.js";
import { TIMEOUT_MS } from "./site.ts";
import type { Subject } from "./subject.ts";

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

export const kvstore: Subject = {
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
};

async function ask({ status }: Pod, path: string, init: RequestInit = {}) {
  const response = await fetch(`http://${status.podIP}:8090/v1/kv/${path}`, {
    ...init,
    signal: AbortSignal.timeout(15_000),
  });
  if (!response.ok) throw new TypeError(`${response.status} ${await response.text()}`);
  return response.json();
}

export const whitewater: Subject = {
  name: "whitewater",
  program: "whitewater",
  sets: /^whitewater$/,
  canStartEmpty: true,
  write: (site, mark) =>
    eventually(
      async () => ask((await site.members())[0], `marks/${mark}`, { method: "PUT", body: mark }),
      undefined,
      TIMEOUT_MS,
    ),
  read: async (_, member) => (await ask(member, "marks/?prefix")).kvs.map(({ value }) => value),
};
