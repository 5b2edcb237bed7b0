/**
 * Wallets with the real chain, mempool and miner. Their payments must be accepted, and after reorganisations they must
 * equal a replay.
 */
import { describe, expect, it } from "vitest";
import { scriptOfAddress } from "../../src/address/address.ts";
import { runToEnd } from "../../src/time-slices.ts";
import type { Wallet } from "../../src/wallet/api.ts";
import { openWholeNode } from "../support/whole-node.ts";

const stateOf = (wallet: Wallet) => ({
  balances: wallet.balances(),
  coins: runToEnd(wallet.coins())
    .map(({ txid, vout, value, depth }) => `${txid}:${vout} ${value} ${depth}`)
    .sort(),
});

describe("wallets of a node", { timeout: 180_000 }, () => {
  it("match a wallet restored from the mnemonic after payments, reorganisations and a restart", async () => {
    let node = await openWholeNode();
    const mine = async (blocks: number, wallet?: Wallet): Promise<void> => {
      const address = wallet ? await wallet.newAddress() : "mipcBbFg9gMiCh81Kj8tqqdgoZub1ZJRfn";
      await node.miner.generate(blocks, scriptOfAddress(address, node.chain.network));
    };
    const own = () => node.wallets.get("own")!;
    const compare = async (name: string): Promise<void> => {
      // A replay can't know payments that are in no block and not in the mempool. Their coins stay reserved until the
      // payments are abandoned.
      for (const { txid, status } of runToEnd(own().history()))
        if (status.kind === "inactive" && own().transaction(txid)?.status.kind === "inactive")
          await own().abandon(txid);
      const replayed = await node.wallets.create(name, { mnemonic: own().mnemonic() });
      expect(stateOf(replayed)).toEqual(stateOf(own()));
      await node.wallets.unload(name);
    };
    const stranger = await (await node.wallets.create("stranger")).newAddress({ type: "bech32m" });
    await node.wallets.create("own");
    await mine(3, own());
    await mine(101);
    const start = own().balances().trusted;
    expect(start).toBe(150e8);

    // The payments spend P2WPKH outputs and, through the second one's change, P2TR. The third one spends unconfirmed
    // change.
    for (const amount of [1e8, 120e8, 2e8]) await own().send([{ address: stranger, amount }], { feeRate: 3 });
    const { txid } = await own().send([{ address: await own().newAddress({ type: "bech32m" }), amount: 5e8 }], {
      feeRate: 2,
    });
    const bumped = await own().bumpFee(txid);
    expect(node.mempool.size).toBe(4);
    await compare("a");
    await mine(1);
    expect(node.mempool.size).toBe(0);
    expect(own().transaction(bumped.txid)?.status.kind).toBe("confirmed");
    expect(node.wallets.get("stranger")!.balances().confirmed).toBe(123e8);
    await compare("b");

    await node.chain.invalidate(node.chain.tip.hash);
    expect(own().transaction(bumped.txid)?.status.kind).toBe("mempool");
    await compare("c");
    const second = node.chain.at(2)!.hash;
    await node.chain.invalidate(second);
    await mine(105);
    expect(own().balances().immature).toBe(0);
    await compare("d");
    await node.stop();
    node = await openWholeNode([], { dir: node.dir });
    await compare("e");
    const before = stateOf(own());
    await own().rescan(0);
    expect(stateOf(own())).toEqual(before);
  });
});
