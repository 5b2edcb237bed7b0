import { areEqual, EMPTY } from "@coracle/evm";
import { Random } from "@coracle/sim";
import { expect, it, vi } from "vitest";
import { Milestones, sinceVerified } from "../../src/node/verified-commitments.ts";
import { Journal } from "../../src/records/journal.ts";
import { withoutReplaced } from "../../src/settlement/reader.ts";
import { memoryRecords } from "../support/records.ts";

const hashOf = (block: bigint) => Buffer.from(`${block}`);

/** A commitment chain with one transaction in each block of Bitcoin, and a rollup with two blocks in each batch. */
function world() {
  const transactions = [];
  let ids = 0;
  const chain = {
    head: { number: 0n },
    reader: { hashAt: (block: bigint) => (block <= chain.head.number ? hashOf(block) : undefined) },
  };
  const reader = {
    get length() {
      return transactions.length;
    },
    locationAt: (index: number) => transactions[index],
    commitmentAt: vi.fn((index: number) => transactions[index]?.batch && transactions[index]),
  };
  const commit = (number?: bigint, isValid = true) => {
    const batch = number && { number, last: 2n * number, hash: isValid ? hashOf(2n * number) : Buffer.of(0) };
    transactions.push({ txid: `${++ids}`, hash: `${ids}`, height: transactions.length, batch });
  };
  return { transactions, chain, reader, commit };
}

it("answers as a search of all commitments does, through reorgs, replacements, false ones and restarts", async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const [random, disk, { transactions, chain, reader, commit }] = [new Random(seed), memoryRecords(), world()];
    const isValid = ({ batch }) => areEqual(chain.reader.hashAt(batch.last) ?? EMPTY, batch.hash);
    let number = 0;
    for (let step = 0; step < 30; step++) {
      if (random.chance(0.15)) transactions.length = Math.max(0, transactions.length - 1 - random.int(5));
      for (let count = random.int(4); count > 0; count--) {
        number = Math.max(1, number + random.pick([1, 1, 1, 2, 0, -2]));
        commit(random.pick([undefined, BigInt(number), BigInt(number), BigInt(number + 9)]), random.chance(0.8));
      }
      if (random.chance(0.7) && chain.head.number < 2 * number) chain.head.number = BigInt(2 * number);
      const milestones = new Milestones(reader, chain, new Journal(disk, "milestones"));
      await milestones.update();
      const all = transactions.filter(({ batch }) => batch);
      const newestFirst = all.filter(isValid).toSorted((a, b) => Number(b.batch.last - a.batch.last));
      const [block, height] = [BigInt(random.int(2 * number + 2)), random.int(transactions.length + 2)];
      const counting = withoutReplaced(all).commitments.filter((each) => each.height < height);
      const since = await sinceVerified(reader, chain, height);
      const { length, at } = since.commitments;
      expect(
        [milestones.last?.txid, milestones.firstWith(block)?.height, milestones.lastBy(height)?.block],
        `seed ${seed}, step ${step}`,
      ).toEqual([
        newestFirst[0]?.txid,
        all.find((each) => each.batch.last >= block && isValid(each))?.height,
        newestFirst.find((each) => each.height <= height)?.batch.last,
      ]);
      expect([since.height, at(-1), Array.from({ length }, (_, index) => at(index))]).toEqual([
        counting.findLast(isValid)?.batch.last ?? 0n,
        counting.at(-1),
        counting.slice(Math.max(0, counting.findLastIndex(isValid))),
      ]);
    }
  }
});

it("a round after a restart reads only the new commitments, also after one that the chain never reaches", async () => {
  const [disk, { chain, reader, commit }] = [memoryRecords(), world()];
  const round = async () => {
    await sinceVerified(reader, chain);
    await new Milestones(reader, chain, new Journal(disk, "milestones")).update();
  };
  commit(10n ** 9n);
  for (let number = 1n; number <= 600n; number++) commit(number);
  chain.head.number = 1_200n;
  await round();
  reader.commitmentAt.mockClear();
  commit(601n);
  chain.head.number = 1_202n;
  await round();
  expect(reader.commitmentAt).toHaveBeenCalledTimes(2);
});
