/** Commands that are refused after their first write, and the collections that earlier versions were left with. */
import { expect, it } from "vitest";
import { INCONSISTENT_COLLECTION } from "../src/errors.ts";
import { orReplyError } from "../src/store/apply/operations.ts";
import { decode, encode } from "../src/store/collections/head.ts";
import { List } from "../src/store/collections/list.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { many } from "./support/every-type.ts";
import { redisClient, soloPerTest } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";

const LONG_KEY = "k".repeat(2000);
const INCONSISTENT = `ERR ${INCONSISTENT_COLLECTION.message}`;
const solo = soloPerTest();
const jobs = (count: number, bytes: number) => many(count, (i) => [`job ${i}`.padEnd(bytes, ".")]);

it.each([
  [1, 3000],
  [100, 100],
])("a refused move leaves a list of %i items as it was, and is not logged", async (count, bytes) => {
  const client = redisClient(solo.server.port);
  await client.rpush("jobs", ...jobs(count, bytes));
  await expect(client.blmove("jobs", LONG_KEY, "LEFT", "LEFT", 1)).rejects.toThrow("longer than 1900 bytes");
  await expect(client.eval("redis.call('rename', 'jobs', ARGV[1])", 0, LONG_KEY)).rejects.toThrow("longer than");
  expect(solo.log.entries).toBe(1);
  await client.rpush("jobs", "a", "b");
  expect(await client.lrange("jobs", 0, -1)).toEqual([...jobs(count, bytes), "a", "b"]);
});

it("a list that counts more items than it has gives only its own items or an error, and can be deleted", async () => {
  const [client, random] = [redisClient(solo.server.port), seededRandom(1)];
  const commands =
    `lpop q; rpop q; lpop q 30; rpop q 30; rpush q job; rpush q job job; lpush q job; lrange q 0 -1; lindex q -1
    lset q -1 job; lrem q 0 job; lrem q -1 job; ltrim q 1 -2; linsert q after job job; lpos q x rank -1; rpoplpush q q
    sort q alpha`.split(/\s*[;\n]\s*/);
  let refusals = 0;
  for (let round = 0; round < 60; round++) {
    const count = [1, 3, 25, 140][round % 4];
    await client.rpush("q", ...jobs(count, count < 25 ? 3000 : 100 + random(2) * 900));
    for (let lost = 1 + random(Math.min(count, 5)); lost > 0; lost--) {
      // Removes an item without saving the head.
      const list = new List(solo.store.ownership.space, Buffer.from("q"));
      orReplyError(() => list.remove(random(2) * (count - 1)));
    }
    await client.hset("other", "field", "secret".repeat(100));
    const replies = await client.pipeline(many(25, () => [wordsOf(commands[random(commands.length)])])).exec();
    const texts = replies.flatMap(([error, reply]) => error?.message ?? reply).filter((one) => typeof one === "string");
    refusals += texts.filter((text) => text === INCONSISTENT).length;
    expect(texts.filter((text) => text !== INCONSISTENT && !/^(job( \d+\.+)?|OK|ERR no such key)$/.test(text))).toEqual(
      [],
    );
    await client.del("q");
    expect(await client.exists("q")).toBe(0);
  }
  expect(refusals).toBeGreaterThan(100);
});

it("picking more members than a set really has ends with an error", async () => {
  await send(solo.server.port, ["sadd", "s", ...jobs(2, 100)]);
  const [{ space }, key] = [solo.store.ownership, Buffer.from("s")];
  space.put(key, encode("set", { ...decode(space.get(key)), size: 100 }, undefined));
  expect(await send(solo.server.port, ...["spop s 3", "spop s 50", "del s"].map(wordsOf))).toEqual([
    `-${INCONSISTENT}`,
    `-${INCONSISTENT}`,
    ":1",
  ]);
});
