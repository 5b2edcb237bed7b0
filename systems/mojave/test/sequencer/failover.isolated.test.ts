import { toHex } from "@coracle/evm";
import { afterEach, expect, it, vi } from "vitest";
import { decodeStepDowns } from "../../src/leader/health.ts";
import { recordNames } from "../../src/records/names.ts";
import { payee, payer, payment } from "../support/payments.ts";
import { TestSequencers } from "../support/sequencers.ts";

// This takes a few seconds, but much longer on a machine that is busy with other tests.
vi.setConfig({ testTimeout: 90_000 });
const SOON = { timeout: 60_000 };

let group: TestSequencers;
afterEach(() => group[Symbol.asyncDispose]());

/** Expects a block at every height, each with the hash of the one before. */
function expectWhole({ node: { chain } }) {
  for (let height = 1n; height <= chain.head.number; height++) {
    const { header } = chain.reader.block(chain.reader.hashAt(height));
    expect(toHex(header.parentHash)).toBe(toHex(chain.reader.hashAt(height - 1n)));
  }
}

it("after the leader is killed, blocks continue and no transaction is lost or duplicated", async () => {
  group = await TestSequencers.create({ key: payer.privateKey });
  await group.start("sequencer-0");
  await group.start("sequencer-1");
  const leader = await group.settled();
  const other = group.members.find(({ id }) => id !== leader.id);
  await expect.poll(() => other.node.chain.state.account(payer.address)?.balance, SOON).toBeGreaterThan(0n);

  let isOver = false;
  const hashes = [];
  const paying = (async () => {
    // A sequencer that doesn't lead passes payments on to the leader.
    for (let nonce = 0; !isOver; nonce++) hashes.push(await other.service.pool.add(payment(nonce)));
  })();
  await expect.poll(() => hashes.length, SOON).toBeGreaterThan(5);
  const before = other.node.chain.head.number;
  await group.kill(leader.id);
  await expect.poll(() => other.node.chain.head.number, SOON).toBeGreaterThan(before + 2n);
  isOver = true;
  await paying;
  await expect.poll(() => other.node.pool.size.all, SOON).toBe(0);

  expectWhole(other);
  expect(other.node.chain.state.account(payee.address)?.balance).toBe(BigInt(hashes.length));
  for (const hash of hashes) expect(other.node.chain.reader.position(hash)).toBeDefined();
});

it("a leader whose block production stalls hands over to the standby, and records that it stepped down", async () => {
  let leap = 0;
  group = await TestSequencers.create({ key: payer.privateKey, now: () => performance.now() + leap });
  await group.start("sequencer-0");
  await group.start("sequencer-1");
  const { id, node, leadership } = await group.settled();
  node.build = () => {
    throw new Error("this sequencer can't build blocks");
  };
  await expect.poll(() => leadership.failures.length, SOON).toBeGreaterThan(0);
  leap = 3_600_000;
  const other = group.members.find((member) => member.id !== id);
  const stepDowns = () => {
    const note = other.records.get(recordNames.stepDowns);
    return note && decodeStepDowns(note).members;
  };
  await expect.poll(stepDowns, SOON).toEqual([id]);
  const { number } = other.node.chain.head;
  await expect.poll(() => other.node.chain.head.number, SOON).toBeGreaterThan(number + 2n);
});
