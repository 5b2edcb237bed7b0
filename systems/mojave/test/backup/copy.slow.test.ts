/** A rollup that is restored from a backup continues from there, with its key, its coins and its transactions. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { type Bytes, fromHex } from "@coracle/evm";
import { beforeAll, expect, it, vi } from "vitest";
import { replaceByBackup, restoreBackup, writeBackup } from "../../src/backup/copy.ts";
import { checkSealedBlock, completeBackup, writeSealedBlocks } from "../../src/backup/sealed-blocks.ts";
import { readNetwork } from "../../src/network/network.ts";
import { pay } from "../../src/operator/pay.ts";
import { recordNames } from "../../src/records/names.ts";
import { openRecords } from "../../src/records/store.ts";
import { checkBackup } from "../../src/recovery/check.ts";
import { localRecordNames } from "../../src/sequencer/log-position.ts";
import { TestSequencers } from "../support/sequencers.ts";
import { tempDir } from "../support/temporary.ts";

const SOON = { timeout: 15_000 };
const WALLET = `0x${"19".repeat(20)}`;
const work = tempDir();
const chunks: Bytes[] = [];
let key: Bytes | undefined;
let height = 0n;

beforeAll(async () => {
  await using first = await TestSequencers.create();
  const leader = await first.start("a");
  await vi.waitUntil(() => leader.node.chain.head.number > 0n, SOON);
  await pay(leader, WALLET, "5");
  height = leader.node.chain.head.number;
  for await (const chunk of writeBackup(leader)) chunks.push(Uint8Array.from(chunk));
  key = leader.records.get(recordNames.key);
});

async function* stream(parts: readonly Bytes[]): AsyncGenerator<Bytes> {
  yield* parts;
}

it("a backup without the old blocks and their seals is completed by them", async () => {
  await using group = await TestSequencers.create();
  const leader = await group.start("a");
  await vi.waitUntil(() => leader.node.chain.head.number > 0n, SOON);
  while (leader.node.chain.head.number < 4n) await pay(leader, WALLET, "1");
  const request = JSON.stringify({ heights: [], first: 1, last: 3, maxBytes: 1 << 20 });
  const frames: Buffer[] = [];
  for (let rest = await buffer(writeSealedBlocks(group.dirOf("a"), leader, request)); rest.length > 0;) {
    frames.push(rest.subarray(4, 4 + rest.readUInt32BE()));
    rest = rest.subarray(4 + rest.readUInt32BE());
  }
  const older = frames.slice(1);
  const partial = await buffer(writeBackup(leader, 3));
  const seals = [1n, 2n, 3n, 4n].map((number) => leader.records.get(recordNames.seal(number)));
  expect(seals.map((seal) => partial.includes(Buffer.from(seal)))).toEqual([false, false, false, true]);
  const { height, gap } = await checkBackup("", undefined, {
    after: 3,
    hashes: {},
    open: () => Readable.from([partial]),
  });
  expect(gap.hash).toBe(checkSealedBlock(older[2]).hash);

  const read = (order) => Readable.from([order === "newest-first" ? older.toReversed() : older]);
  const whole = completeBackup(stream([partial]), { file: "rollup", first: 1, last: 3, height, read });
  const dir = join(work, "completed");
  expect(await restoreBackup({ dir, id: "a", network: await readNetwork() }, whole)).toBe(height);
  const records = openRecords(join(dir, "records"));
  expect([...records.list("seal/", { limit: 4 })].map(([, seal]) => seal)).toEqual(seals);
  await records.close();
});

it("a restore keeps the old data folder if it is another rollup's, whose key may hold coins, and deletes it otherwise", async () => {
  const kept: string[] = [];
  const options = { dir: join(work, "two"), id: "a", network: await readNetwork(), onKept: (dir) => kept.push(dir) };
  await replaceByBackup(options, stream(chunks));
  await replaceByBackup(options, stream(chunks));
  expect(kept).toEqual([]);

  const other = { ...options, dir: join(work, "other") };
  const otherKey = new Uint8Array(32).fill(7);
  const records = openRecords(join(other.dir, "records"));
  records.write([[recordNames.key, otherKey]]);
  await records.close();
  await replaceByBackup(other, stream(chunks));
  await replaceByBackup(other, stream(chunks));
  expect(kept, "a second attempt names it again").toEqual([kept[0], kept[0]]);
  const former = openRecords(join(kept[0], "records"));
  expect(former.get(recordNames.key)).toEqual(otherKey);
  await former.close();
});

it("a restore does not preserve the folder of a sequencer that never had a key", async () => {
  const kept: string[] = [];
  const options = { dir: join(work, "empty"), id: "a", network: await readNetwork(), onKept: (dir) => kept.push(dir) };
  const records = openRecords(join(options.dir, "records"));
  records.write(Object.values(localRecordNames).map((name) => [name, Uint8Array.of(0xc0)]));
  await records.close();
  await replaceByBackup(options, stream(chunks));
  expect(kept).toEqual([]);
});

it("a restore preserves a folder whose key was rotated after the backup", async () => {
  const kept: string[] = [];
  const options = { dir: join(work, "later"), id: "a", network: await readNetwork(), onKept: (dir) => kept.push(dir) };
  await replaceByBackup(options, stream(chunks));
  const records = openRecords(join(options.dir, "records"));
  records.write([[recordNames.laterKey(2n), new Uint8Array(32).fill(7)]]);
  await records.close();
  await replaceByBackup(options, stream(chunks));
  expect(kept).toHaveLength(1);
});

it("a sequencer restored from a backup leads a new group, and a member with an empty disk syncs from it", async () => {
  await using second = await TestSequencers.create();
  const options = { dir: second.dirOf("a"), id: "a", network: await readNetwork() };
  const cutOff = replaceByBackup(options, stream(chunks.slice(0, -1)));
  await expect(cutOff).rejects.toThrow(/not whole/);
  const restored = await replaceByBackup(options, stream(chunks));
  expect(BigInt(restored)).toBeGreaterThanOrEqual(height);
  // As in a real restore. A member with an empty disk that finds itself alone would begin a new rollup.
  await second.start("a");
  await second.leader();
  await second.start("b");
  const leader = await second.settled();
  expect(leader.id).toBe("a");
  await expect.poll(() => leader.node.chain.head.number).toBeGreaterThan(BigInt(restored));
  for (const { records, node } of second.members) {
    expect(records.get(recordNames.key)).toEqual(key);
    expect(node.chain.state.account(fromHex(WALLET))?.balance).toBe(5n * 10n ** 18n);
  }
  await expect(restoreBackup(options, stream(chunks))).rejects.toMatchObject({ code: "exists" });
});

it.each([
  ["a file that is not a backup", () => [Buffer.from("something else\n")], /not a backup of a rollup/],
  ["a truncated backup", () => chunks.slice(0, -1), /not whole|cut/],
])("a restore refuses %s, and leaves the data folder empty", async (_, parts, reason) => {
  const dir = join(work, "refused");
  await expect(restoreBackup({ dir, id: "a", network: await readNetwork() }, stream(parts()))).rejects.toThrow(reason);
  expect(await readdir(dir)).toEqual([]);
});
