import { expect, it, onTestFinished } from "vitest";
import { openDatabase } from "../../src/chain/store/database.ts";
import { newTempDir } from "../support/temp-dir.ts";

it("a scrub reports progress while it checks the rows", async () => {
  const database = await openDatabase({ dir: await newTempDir() });
  onTestFinished(() => database.close());
  const rows = Array.from({ length: 2000 }, (_, at) => ({
    type: "put" as const,
    key: Buffer.from(`row ${at}`),
    value: Buffer.alloc(100),
  }));
  await database.write(rows, { durable: false });
  await database.compact({ gte: Buffer.of(0), lt: Buffer.of(0xff) });
  const reported: number[] = [];
  await database.scrub(async (progress = 0) => void reported.push(progress));
  expect(reported.filter((progress) => progress > 0.5).map((progress) => Math.round(8 * progress))).toEqual([
    5, 6, 7, 8,
  ]);
});
