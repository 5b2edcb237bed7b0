import { areEqual, toHex } from "@coracle/evm";
import { afterEach, expect, it } from "vitest";
import { ETHER, transactionOf } from "../genesis/fixtures.ts";
import { genesisOf, members, Network, SOON } from "./network.ts";

const payee = new Uint8Array(20).fill(9);
const transfer = (nonce) => transactionOf(members[0], nonce, { to: payee, value: ETHER, gasLimit: 21_000n });
const network = new Network(genesisOf(5));
afterEach(() => network.close());

it("five validators agree on a payment, and commit another after two stop and one of them returns", async () => {
  const { running } = network;
  const balances = () => running.map(({ node }) => node.chain.state.account(payee)?.balance ?? 0n);
  // Three of five validators can't decide on a block, so the payment waits at all of them.
  for (const member of members.slice(0, 3)) await network.start(member);
  await expect.poll(() => running.map(({ bft }) => bft.status().peers.length), SOON).toEqual([2, 2, 2]);
  const first = transfer(0n);
  await running[2].service.pool.add(first.encoded);
  const known = () => running.map(({ node }) => node.pool.get(first.hash) !== undefined);
  await expect.poll(known, SOON).toEqual([true, true, true]);
  for (const member of members.slice(3)) await network.start(member);
  await expect.poll(balances, SOON).toEqual(running.map(() => ETHER));

  // The fees went to the block's proposer.
  const { chain } = running[0].node;
  const paid = chain.reader.block(chain.reader.hashAt(1n)).header;
  expect(members.map(({ operator }) => toHex(operator))).toContain(toHex(paid.coinbase));

  for (const member of members.slice(3)) await network.stop(member);
  const heights = () => running.map(({ node }) => node.chain.head.number);
  // Blocks that were decided before the others stopped may still arrive.
  await expect.poll(() => new Set(heights()).size, SOON).toBe(1);
  const [halted] = heights();
  running[0].node.submit(transfer(1n).encoded);
  await network.start(members[4]);
  await expect.poll(balances, SOON).toEqual(running.map(() => 2n * ETHER));
  expect(running[0].node.chain.head.number).toBeGreaterThan(halted);
  const hashes = running.map(({ node }) => toHex(node.chain.reader.hashAt(halted)));
  expect(new Set(hashes).size).toBe(1);
  expect(areEqual(running[0].node.chain.genesisHash, running[3].node.chain.genesisHash)).toBe(true);
}, 600_000);
