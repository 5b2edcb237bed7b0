import { type KubeClient, KubeError } from "@coracle/kube";
import { afterEach, expect, test } from "vitest";
import { silentLogger } from "../src/logging/logger.ts";
import { followSharedSecret, type SharedSecret } from "../src/shared-secret.ts";

let followed: SharedSecret | undefined;
afterEach(() => followed?.stop());

/** Follows a Secret whose text is `texts.now`. Undefined means that the API refuses to show it. */
function follow(texts: { now: string | undefined }, interval: object = { pollMs: 5 }) {
  const warnings: unknown[] = [];
  const kube = {
    async get() {
      if (texts.now === undefined) throw new KubeError("forbidden", "secrets is forbidden");
      return { data: { secret: Buffer.from(texts.now).toString("base64") } };
    },
  } as unknown as Pick<KubeClient, "get" | "replace">;
  const parse = (text: string) => {
    if (text.includes("bad")) throw new RangeError("it is bad");
    return text.split("\n");
  };
  const logger = { ...silentLogger, warn: (_: string, fields?: object) => void warnings.push(fields) };
  followed = followSharedSecret({ kube, name: "members", namespace: "x", parse, logger, ...interval });
  return { secret: followed, warnings };
}

test("a rotated secret takes effect without a restart, and an invalid one is ignored", async () => {
  const texts = { now: "old" as string | undefined };
  const { secret, warnings } = follow(texts);
  await secret.looked();
  expect([secret.state(), secret.values()]).toEqual(["known", ["old"]]);
  texts.now = "new\nold";
  await expect.poll(() => secret.values()).toEqual(["new", "old"]);
  texts.now = "bad";
  await expect.poll(() => warnings).toEqual([{ reason: "it is bad" }]);
  texts.now = undefined;
  await expect.poll(() => warnings.length).toBe(2);
  expect([secret.state(), secret.values()]).toEqual(["known", ["new", "old"]]);
});

test("an unreadable Secret counts as absent until it becomes readable", async () => {
  const texts = { now: undefined as string | undefined };
  const { secret } = follow(texts);
  await secret.looked();
  expect([secret.state(), secret.values()]).toEqual(["absent", []]);
  texts.now = "found";
  await expect.poll(() => secret.state()).toBe("known");
});

test("the deprecated option `lookMs` still sets the interval", async () => {
  const texts = { now: "old" };
  const { secret } = follow(texts, { lookMs: 5 });
  await secret.looked();
  texts.now = "new";
  await expect.poll(() => secret.values(), { timeout: 10_000 }).toEqual(["new"]);
});
