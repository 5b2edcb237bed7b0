/** Coins that were locked on Ethereum are minted once and in order, whatever happens to sidecars and validators. */
import { toHex } from "@coracle/evm";
import { afterEach, expect, it } from "vitest";
import { genesisOf, members, Network, SOON } from "./network.ts";

const network = new Network(genesisOf(5));
const loops = [];
afterEach(async () => {
  for (const loop of loops) loop.abort();
  await network.close();
});

const recipientOf = (sequence) => new Uint8Array(20).fill(0x80 + sequence);
const truth = Array.from({ length: 25 }, (_, index) => ({
  sequence: BigInt(index + 1),
  recipient: recipientOf(index + 1),
  amount: BigInt(index + 1) * 1000n,
}));
const thief = new Uint8Array(20).fill(0xee);

/**
 * Each sidecar reports the first `known` locks. If `isDead`, it does not answer. If `isLying`, it sends all coins to
 * the thief.
 */
const sidecars = members.map(() => ({ known: 25, isDead: false, isLying: false }));
const sidecarOf = (index) => ({
  locksFrom: async (first, max) => {
    const { known, isDead, isLying } = sidecars[index];
    if (isDead) throw new TypeError("no answer");
    const found = truth.slice(0, known).slice(Number(first) - 1, Number(first) - 1 + max);
    return isLying ? found.map((lock) => ({ ...lock, recipient: thief })) : found;
  },
});

async function start(member) {
  const bridge = { sidecar: sidecarOf(member.index), pollMs: 100 };
  const opened = await network.start(member, { bridge });
  const loop = new AbortController();
  loops.push(loop);
  void opened.bridge.run(loop.signal);
}
const chains = () => network.running.map(({ node }) => node.chain);
const tips = () => network.running.map(({ bridge }) => Number(bridge.status().lastDeposit));
const heights = () => chains().map(({ head }) => Number(head.number));
const balanceOf = (chain, address) => chain.state.account(address)?.balance ?? 0n;
const all = (value) => network.running.map(() => value);

/** How many locks each block mints in its first transaction. */
const mintedIn = (chain) => {
  const numbers = Array.from({ length: Number(chain.head.number) }, (_, index) => BigInt(index + 1));
  return numbers
    .map((number) => chain.reader.block(chain.reader.hashAt(number)).transactions[0])
    .filter((first) => first?.isSystem)
    .map(({ data }) => (data.length - 68) / 128);
};

it("deposits are minted across a restart, while one sidecar lies, one lags and one is down for a while", async () => {
  sidecars[0].isLying = true;
  sidecars[1].known = 3;
  sidecars[2].isDead = true;
  for (const member of members) await start(member);

  // Only two sidecars are right, and four of five are needed.
  const from = Math.max(...heights(), 3);
  await expect.poll(() => Math.min(...heights()), SOON).toBeGreaterThan(from + 3);
  expect(tips()).toEqual(all(0));
  expect(network.running[2].bridge.status().lockFailure).toBe("no answer");

  sidecars[2].isDead = false;
  await expect.poll(tips, SOON).toEqual(all(3));
  loops[3].abort();
  await network.stop(members[3]);
  const [height] = heights();
  await expect.poll(() => heights()[0], SOON).toBeGreaterThan(height + 2);
  sidecars[1].known = 25;
  await start(members[3]);
  await expect.poll(tips, SOON).toEqual(all(25));

  for (const chain of chains()) {
    const paid = truth.map(({ recipient }) => balanceOf(chain, recipient));
    expect(paid).toEqual(truth.map(({ amount }) => amount));
    expect(balanceOf(chain, thief)).toBe(0n);
  }
  const counts = mintedIn(network.running[0].node.chain);
  expect(counts.reduce((sum, count) => sum + count, 0)).toBe(25);
  expect(Math.max(...counts)).toBeLessThanOrEqual(10);
  expect(network.running.map(({ surplus }) => surplus())).toEqual(all(0n));
  const hashes = chains().map(({ reader }) => toHex(reader.hashAt(5n)));
  expect(new Set(hashes).size).toBe(1);
}, 180_000);
