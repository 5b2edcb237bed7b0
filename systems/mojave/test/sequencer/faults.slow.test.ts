import { rmSync } from "node:fs";
import { toHex } from "@coracle/evm";
import { afterEach, expect, it, vi } from "vitest";
import { batchLimits, createBatchProducer } from "../../src/leader/batches.ts";
import { lastNumber, recordNames } from "../../src/records/names.ts";
import { propose } from "../../src/sequencer/propose.ts";
import { payee, payer, payment } from "../support/payments.ts";
import { LEASE_MS, TestSequencers } from "../support/sequencers.ts";

vi.setConfig({ testTimeout: 90_000, hookTimeout: 90_000 });
const SOON = { timeout: 60_000 };
const BOTH = ["sequencer-0", "sequencer-1"];

let group: TestSequencers;
afterEach(() => group[Symbol.asyncDispose]());

const begin = async (options = {}) => {
  group = await TestSequencers.create({ key: payer.privateKey, ...options });
  for (const id of BOTH) await group.start(id);
  return group.settled();
};
/** Records a pause. On a busy machine the leader may change at any moment; then the next one records it. */
async function pause(reason) {
  for (;;) {
    const { log } = await group.leader();
    try {
      return await propose(log, { kind: "records", changes: [[recordNames.pause, reason]] });
    } catch (error) {
      if (error.code !== "not-leader") throw error;
    }
  }
}
const heightOf = ({ node }) => node.chain.head.number;

it("sequencers killed all at once recover the chain, its batches and the pending transactions", async () => {
  const before = await begin({
    tasks: () => [createBatchProducer({ batchMs: 2000, limits: batchLimits(2000, 1000) })],
  });
  await expect.poll(() => lastNumber(before.records, "batch"), SOON).toBeGreaterThan(0);
  await pause(Buffer.from("so that transactions wait"));
  for (const nonce of [0, 1, 2]) await before.service.pool.add(payment(nonce));
  const { epoch } = before.log.status();
  const key = before.records.get(recordNames.key);
  const [height, batch] = [heightOf(before), lastNumber(before.records, "batch")];
  for (const id of BOTH) await group.kill(id);

  for (const id of BOTH) await group.start(id);
  const after = await group.settled();
  expect(after.log.status().epoch).toBeGreaterThan(epoch);
  await expect.poll(() => after.node.pool.size.pending, SOON).toBe(3);
  expect(heightOf(after)).toBeGreaterThanOrEqual(height);
  expect(after.records.get(recordNames.key)).toEqual(key);
  await pause(undefined);
  await expect.poll(() => after.node.chain.state.account(payee.address)?.balance, SOON).toBe(3n);
  await expect.poll(() => lastNumber(after.records, "batch"), SOON).toBeGreaterThan(batch);
  const names = [...after.records.list("batch/")].map(([name]) => name);
  expect(names).toEqual(names.map((_, index) => recordNames.batch(BigInt(index + 1))));
});

it("a sequencer whose disk was wiped resyncs fully before it leads", async () => {
  const leader = await begin();
  const { id } = group.members.find((member) => member.id !== leader.id);
  await group.kill(id);
  await expect.poll(() => leader.log.status().inSync, SOON).toEqual([leader.id]);
  rmSync(group.dirOf(id), { recursive: true });
  await group.start(id);
  await group.settled();
  const height = heightOf(leader);
  const hash = toHex(leader.node.chain.headHash);
  await group.kill(leader.id);
  const next = await group.leader();
  expect(next.id).toBe(id);
  await expect.poll(() => heightOf(next), SOON).toBeGreaterThan(height);
  expect(toHex(next.node.chain.reader.hashAt(height))).toBe(hash);
  expect(next.records.get(recordNames.seal(1n))).toHaveLength(65);
});

it("blocks continue while the Kubernetes API is down, but stop with fewer than `minInSync` sequencers", async () => {
  const leader = await begin({ minInSync: 2 });
  group.isApiUnavailable = true;
  await new Promise((resolve) => setTimeout(resolve, LEASE_MS + 500));
  const height = heightOf(leader);
  await expect.poll(() => heightOf(leader), SOON).toBeGreaterThan(height + 2n);
  group.isApiUnavailable = false;
  const first = await group.settled();
  const { id } = group.members.find((member) => member.id !== first.id);
  await group.kill(id);
  await expect.poll(() => first.log.refusal()?.code, SOON).toBe("blocked");
  const stopped = heightOf(first);
  await new Promise((resolve) => setTimeout(resolve, 300));
  expect(heightOf(first) - stopped).toBeLessThan(2n);
  await group.start(id);
  await expect.poll(() => group.members.some((member) => heightOf(member) > stopped + 2n), SOON).toBe(true);
});
