/** Nodes that join with an empty disk, or with a copy of the chain. */
import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { toHex } from "@coracle/evm";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { nextRevision } from "../../src/genesis/consensus-start.ts";
import { ETHER, transactionOf } from "../genesis/fixtures.ts";
import { genesisOf, members, Network, SOON } from "./network.ts";

const payee = new Uint8Array(20).fill(9);
const pay = (nonce) => transactionOf(members[0], nonce, { to: payee, value: ETHER, gasLimit: 21_000n });
const balanceAt = ({ node }) => node.chain.state.account(payee)?.balance ?? 0n;
const heightOf = ({ node }) => Number(node.chain.head.number);

let network: Network;
beforeEach(() => {
  network = new Network(genesisOf(4));
});
afterEach(() => network.close());

/** The height of a member's newest snapshot; 0 if it has none. */
async function snapshotHeight({ index }) {
  const names = await readdir(join(network.dir, String(index), "data", "snapshots")).catch(() => []);
  return Math.max(0, ...names.map(Number).filter(Number.isInteger));
}

it("a node with an empty disk state-syncs from a snapshot, and executes no earlier block", async () => {
  const snapshots = { interval: 5, keepRecent: 1 };
  for (const member of members.slice(0, 4)) await network.start(member, { snapshots });
  const [first] = network.running;
  await first.service.pool.add(pay(0n).encoded);
  await expect.poll(() => balanceAt(first), SOON).toBe(ETHER);
  const paidAt = heightOf(first);
  await expect.poll(() => heightOf(first), SOON).toBeGreaterThan(20);
  // Snapshots are written in the background, and any member may be asked for its newest.
  for (const member of network.running)
    await expect.poll(() => snapshotHeight(member), SOON).toBeGreaterThanOrEqual(Math.max(paidAt, 5));

  const joined = await network.start(members[4], { stateSync: {} });
  expect(balanceAt(joined)).toBe(ETHER);
  expect(heightOf(joined)).toBeGreaterThan(4);
  expect(joined.bft.status().firstHeight).toBeGreaterThan(5);
  await expect.poll(() => heightOf(joined), SOON).toBeGreaterThan(heightOf(first));
}, 120_000);

describe("restoring from a copy of the chain", () => {
  it("one validator catches up, waits before it signs, and then signs blocks again", async () => {
    for (const member of members.slice(0, 4)) await network.start(member);
    const [first, , , last] = network.running;
    await first.service.pool.add(pay(0n).encoded);
    await expect.poll(() => balanceAt(last), SOON).toBe(ETHER);
    const newest = await network.backup(members[0]);
    await network.stop(members[3]);
    await expect.poll(() => heightOf(first), SOON).toBeGreaterThan(newest.height + 5);

    await rm(join((await network.home(members[3])).dir, "data"), { recursive: true });
    expect(await network.restore(members[3])).toMatchObject(newest);
    const back = await network.start(members[3]);
    expect(back.bft.status().maySign).toBe(false);
    expect(heightOf(back)).toBeGreaterThanOrEqual(newest.height);
    await expect.poll(() => back.bft.status().maySign, SOON).toBe(true);
    const { publicKey, bft } = back;
    const signers = async () => (await bft.block(bft.status().height))?.commit.signatures ?? [];
    await expect.poll(signers, SOON).toContainEqual(expect.objectContaining({ validator: publicKey }));
  }, 120_000);

  it("all validators continue under a new chain id revision, even if they signed blocks after the copy", async () => {
    for (const member of members.slice(0, 4)) await network.start(member);
    await network.running[0].service.pool.add(pay(0n).encoded);
    await expect.poll(() => balanceAt(network.running[0]), SOON).toBe(ETHER);
    const newest = await network.backup(members[0]);
    await expect.poll(() => heightOf(network.running[0]), SOON).toBeGreaterThan(newest.height + 3);
    for (const member of members.slice(0, 4)) await network.stop(member);

    const states = new Map();
    let genesis = genesisOf(4);
    for (const member of members.slice(0, 4)) {
      const home = await network.home(member);
      states.set(member, await readFile(home.signState, "utf8"));
      genesis = nextRevision(genesisOf(4), await network.restore(member));
      // Restoring an older copy must never replace the record of what the validator has signed.
      expect(await readFile(home.signState, "utf8")).toBe(states.get(member));
    }
    expect(genesis).toMatchObject({ chain_id: "mezo_31611-2", initial_height: newest.height + 1 });
    network.genesis = genesis;
    for (const member of members.slice(0, 4)) await network.start(member);
    const [first] = network.running;
    await first.service.pool.add(pay(1n).encoded);
    await expect.poll(() => balanceAt(first), SOON).toBe(2n * ETHER);
    expect(toHex(first.node.chain.reader.hashAt(BigInt(newest.height)))).toBe(newest.hash);
    // The record now belongs to the second revision of the chain.
    expect(JSON.parse(await readFile((await network.home(members[0])).signState, "utf8")).signbytes).toContain(
      Buffer.from("mezo_31611-2\n").toString("hex").toUpperCase(),
    );
  }, 120_000);
});
