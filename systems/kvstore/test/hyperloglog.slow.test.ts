/** HyperLogLogs count as in Redis, and have the bytes that earlier versions write. */
import { testSeed } from "@coracle/testing";
import { expect, it } from "vitest";
import { Client } from "../src/client/client.ts";
import {
  DENSE_BYTES,
  HEADER_BYTES,
  mergeDense,
  REGISTERS,
  raiseRegister,
  registerAt,
} from "../src/store/hyperloglog/dense.ts";
import { toSparse, withRegister } from "../src/store/hyperloglog/sparse.ts";
import { redis74, startRedis74 } from "./support/redis-server.ts";
import { seededRandom } from "./support/seeded-random.ts";
import { startSolo } from "./support/solo-server.ts";
import { brief, noise } from "./support/string-model.ts";

it("raising one sparse register gives the bytes of encoding all anew", () => {
  const random = seededRandom(testSeed);
  for (const first of [0, 60, 9000, REGISTERS - 80]) {
    const dense = Buffer.alloc(DENSE_BYTES);
    let sparse = toSparse(dense);
    for (let i = 0; i < 400; i++) {
      const [index, value] = [first + random(80), 1 + random(1 + i / 200)];
      const next = withRegister(sparse, { index, value });
      expect([next !== sparse, next.toString("hex")]).toEqual([
        raiseRegister(dense, index, value),
        toSparse(dense).toString("hex"),
      ]);
      sparse = next;
    }
  }
});

it("a merge takes the higher of any two registers", () => {
  const [a, b] = [noise(DENSE_BYTES, testSeed), noise(DENSE_BYTES, testSeed + 1)];
  const expected = Array.from({ length: REGISTERS }, (_, i) => Math.max(registerAt(a, i), registerAt(b, i)));
  mergeDense(a, b);
  expect(expected.filter((value, i) => registerAt(a, i) !== value)).toEqual([]);
});

it("a growing sketch has the bytes of release 0.1.0 after each element", async () => {
  await using solo = await startSolo();
  await using client = await Client.open(solo.target);
  const commands = Array.from({ length: 1800 }, (_, i) => [
    ["PFADD", "p", `e${i}`],
    ["GET", "p"],
  ]);
  const replies = (await client.callAll([["MULTI"], ...commands.flat(), ["EXEC"]])).at(-1);
  expect(brief(Buffer.concat(replies.filter(Buffer.isBuffer)))).toBe(
    "4161323 bytes, 2181d4e6a2866a97399d5e33fca0926e83855184",
  );
});

it.skipIf(!redis74())("replies and registers are those of Redis, from sparse to dense", async () => {
  await using redis = await startRedis74();
  await using solo = await startSolo();
  await using theirs = await Client.open({ ...solo.target, port: redis.port });
  await using ours = await Client.open(solo.target);
  const random = seededRandom(testSeed);
  for (let round = 0; round < 150; round++) {
    const key = ["a", "a", "a", "b"][round % 4];
    const elements = Array.from({ length: random(round % 3 ? 12 : 300) }, () => noise(random(40), random(1e6)));
    const commands = [
      ["PFADD", key, ...elements],
      ["PFCOUNT", key],
      ["PFCOUNT", key],
      ["PFCOUNT", "b", "a", "none"],
      ["PFMERGE", "m", key],
      ["PFCOUNT", "m"],
    ];
    expect(await ours.callEach(commands), `seed ${testSeed}`).toEqual(await theirs.callEach(commands));
    if (round % 10 === 3) await ours.call("SET", "b", await theirs.call("GET", "b"));
  }
  const registers = ["GETRANGE", "m", String(HEADER_BYTES), "-1"];
  expect(brief(await ours.call(...registers))).toBe(brief(await theirs.call(...registers)));
});
