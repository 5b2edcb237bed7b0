import { join } from "node:path";
import { expect, it } from "vitest";
import { openSnapshot, writeSnapshot } from "../../src/chain/snapshot/file.ts";
import { requireHash } from "../../src/chain/snapshot/load-coins.ts";
import { newTempDir } from "../support/temp-dir.ts";

const hash = Buffer.alloc(32);
const item = (index: number) => ({
  outpoint: { hash, index },
  coin: { value: 1, height: 1, isCoinbase: false, script: Buffer.of(0x51) },
});
const chainWith = (batches) => ({ scanCoins: async () => ({ entry: { hash }, batches }) });

it("a second dump to the path of a running one is refused, and leaves the file whole", async () => {
  const path = join(await newTempDir(), "utxo.dat");
  let second: unknown;
  async function* batches() {
    yield [item(0)];
    second = await writeSnapshot(path, chainWith([[item(7)]])).catch((error) => error);
    yield [item(1)];
  }
  const first = await writeSnapshot(path, chainWith(batches())).catch((error) => error);
  expect(second).toMatchObject({ code: "exists" });
  const file = await openSnapshot(path);
  await requireHash(file, first.hash).finally(file.close);
});
