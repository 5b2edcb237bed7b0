/** The whole program as a peer of the real node that BITCOIND names. */
import { hasBitcoind, startBitcoind } from "@coracle/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { nodeProcess, WAIT_MS } from "../support/node-process.ts";

const SOON = { timeout: WAIT_MS, interval: 100 };
const ADDRESS_TYPES = ["legacy", "p2sh-segwit", "bech32", "bech32m"];

async function startBoth(...flags: string[]) {
  // With noban, bitcoind announces transactions without its random delay.
  const theirs = await startBitcoind(["-fallbackfee=0.0001", "-whitelist=noban,in,out@127.0.0.1", ...flags]);
  onTestFinished(theirs.stop);
  const ours = await nodeProcess();
  ours.start();
  await ours.reaches(0);
  for (const node of [ours, theirs]) await node.call("createwallet", "user");
  return { ours, theirs };
}

const mine = async (node, count: number) => node.call("generatetoaddress", count, await node.call("getnewaddress"));

const follows = async (node, leader) =>
  expect.poll(() => node.call("getbestblockhash"), SOON).toBe(await leader.call("getbestblockhash"));

const coinsOf = async (node) => (await node.call("gettxoutsetinfo", "muhash")).muhash;

describe.runIf(hasBitcoind())("with a real bitcoind as its peer", { timeout: 240_000 }, () => {
  it("each relays and mines the other's payments, with every type of address, over BIP 324", async () => {
    const { ours, theirs } = await startBoth();
    await mine(theirs, 110);
    await ours.call("addnode", theirs.peerAddress, "onetry", true);
    await follows(ours, theirs);
    const confirmAt = async (miner, sender, txid) => {
      await expect.poll(() => miner.call("getrawmempool"), SOON).toEqual([txid]);
      await mine(miner, 1);
      await follows(sender, miner);
      await expect.poll(() => sender.call("gettransaction", txid), SOON).toMatchObject({ confirmations: 1 });
    };

    const amounts = {};
    for (const type of ADDRESS_TYPES) amounts[await ours.call("getnewaddress", "", type)] = 1;
    await confirmAt(ours, theirs, await theirs.call("sendmany", "", amounts));
    await expect.poll(() => ours.call("getbalance"), SOON).toBe(4);
    // This needs all four coins, so bitcoind checks a signature of each type.
    await confirmAt(theirs, ours, await ours.call("sendtoaddress", await theirs.call("getnewaddress"), 3.5));

    expect(await theirs.call("getpeerinfo")).toMatchObject([{ id: 0, transport_protocol_type: "v2" }]);
    expect(await coinsOf(ours)).toMatch(await coinsOf(theirs));
  });

  it("each reorganises to the other's branch, without encryption", async () => {
    const { ours, theirs } = await startBoth("-v2transport=0");
    await mine(theirs, 5);
    const hashes = await mine(ours, 30);
    await theirs.call("addnode", ours.address, "onetry");
    await follows(theirs, ours);
    await theirs.call("invalidateblock", hashes[20]);
    await mine(theirs, 12);
    await follows(ours, theirs);
    expect(await ours.call("getblockcount")).toBe(32);
    expect(await coinsOf(ours)).toMatch(await coinsOf(theirs));
  });
});
