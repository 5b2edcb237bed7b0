import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { CoinSet } from "../../src/chain/coins/coin-set.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc");
const nothing = async () => undefined;

/** Creates 1,000 coins and spends them. Returns a weak reference to the first. */
async function createAndSpend(coins: CoinSet, height: number) {
  const created = Array.from({ length: 1000 }, () => ({ height, script: Buffer.of(0x51) }));
  for (const when of ["after", "before"])
    await coins.commit(new Map(created.map((coin, i) => [`${height}:${i}`, { [when]: coin }])), nothing, nothing);
  return new WeakRef(created[0]);
}

it("a coin cache that never fills up frees the memory of spent coins", async () => {
  const coins = new CoinSet({}, 2 ** 20);
  const first = await createAndSpend(coins, 0);
  for (let height = 1; height <= 20; height++) await createAndSpend(coins, height);
  await setImmediate();
  collectGarbage();
  expect([coins.cachedCount, first.deref()]).toEqual([0, undefined]);
});
