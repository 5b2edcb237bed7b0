/** What importing descriptors must never do to a wallet: lose keys, addresses or the file. */
import { mkdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, vi } from "vitest";
import { withChecksum } from "../../src/address/descriptor.ts";
import { regtest } from "../../src/consensus/params.ts";
import { parseDescriptor } from "../../src/descriptors/descriptor.ts";
import { runToEnd } from "../../src/time-slices.ts";
import { decodeWallets, encodeWallets } from "../../src/wallet/file/format.ts";
import { WalletError } from "../../src/wallet-error.ts";
import { master, xprv } from "../support/keys.ts";
import { foreignPayment } from "./support/chain.ts";
import { code, type RpcNode, withRpc } from "./support/rpc.ts";
import { elsewhere, openNode, strangersAddress } from "./support/wallets.ts";

const xpub = (seed: number) => master(seed).publicExtendedKey;

const blank = async (passphrase?: string) => {
  const node = withRpc(await openNode());
  await node.call("createwallet", "keys", false, true, passphrase);
  if (passphrase) await node.call("walletpassphrase", passphrase, 1_000);
  return node;
};

const load = async (node: RpcNode, text: string, more: object = {}) => {
  const [answer] = await node.call("importdescriptors", [
    { desc: withChecksum(text), range: 20, timestamp: "now", ...more },
  ]);
  expect(answer).toMatchObject({ success: true });
};

describe("importing descriptors", { timeout: 60_000 }, () => {
  it("with very high indexes leaves a wallet file that opens again", async () => {
    const node = await blank();
    const last = 2 ** 31 - 1;
    await load(node, `wpkh(${xprv(1)}/0/*)`, { range: [20_000_000, 20_000_005] });
    await load(node, `wpkh(${xprv(1)}/1/*)`, { range: [last - 5, last], active: true });
    const listed = await node.call("listdescriptors");
    expect(await withRpc(await node.reopen()).call("listdescriptors")).toEqual(listed);
  });

  it("leaves the wallet as it was if the file can not be written", async () => {
    const node = await blank();
    await load(node, `wpkh(${xprv(1)}/0/*)`);
    const before = await node.call("listdescriptors", true);
    // A folder in place of the file makes writing fail for root too, which ignores file modes.
    await rename(node.path, `${node.path}.kept`);
    await mkdir(join(node.path, "in the way"), { recursive: true });
    await expect(load(node, `wpkh(${xprv(2)}/0/*)`)).rejects.toMatchObject({ syscall: "rename" });
    await rm(node.path, { recursive: true });
    expect(await node.call("listdescriptors", true)).toEqual(before);
    expect(await withRpc(await node.reopen()).call("listdescriptors", true)).toEqual(before);
  });

  it("searches only once for the height of a timestamp that several requests share", async () => {
    const node = await blank();
    const asked = vi.spyOn(node.chain, "heightSince");
    const requests = [1, 2, 3].map((seed) => ({ desc: withChecksum(`wpkh(${xprv(seed)}/0)`), timestamp: 5 }));
    await node.call("importdescriptors", requests);
    expect(asked).toHaveBeenCalledTimes(1);
  });

  it("a second time with fewer private keys keeps the earlier keys", async () => {
    const node = await blank();
    const both = `wsh(multi(2,${xprv(1)}/0/*,${xprv(2)}/0/*))`;
    await load(node, both, { active: true });
    await load(node, `wsh(multi(2,${xpub(1)}/0/*,${xprv(2)}/0/*))`, { active: true, range: 1_500 });
    await load(node, `wsh(multi(2,${xprv(1)}/0/*,${xpub(2)}/0/*))`, { active: true, range: 1_600 });
    expect((await node.call("listdescriptors", true)).descriptors[0].desc).toBe(withChecksum(both));
    const script = node.scriptOf(await node.call("getnewaddress"));
    node.chain.mine(elsewhere, [foreignPayment([{ value: 5e8, script }], 1)]);
    expect((await node.call("sendall", [strangersAddress])).complete).toBe(true);
  });

  it("whose blocks were pruned leaves the wallet as it was", async () => {
    const node = withRpc(await openNode());
    await node.call("createwallet", "keys", false, false);
    const wallet = node.wallets.get("keys")!;
    const address = await wallet.newAddress();
    await load(node, `wpkh(${xprv(1)}/0/*)`, { active: true });
    node.deepen(3);
    const before = await node.call("listdescriptors", true);
    const account = before.descriptors.find(({ desc }: { desc: string }) => /^wpkh\(\[.*\/0\/\*/.test(desc)).desc;
    const { requireHistory } = node.chain;
    node.chain.requireHistory = async () => {
      throw new WalletError("pruned", "no such blocks");
    };
    const plain = account.replace(/\[.*\]/, "").split("#")[0];
    const requests = [`wpkh(${xprv(1)}/0/*)`, `wpkh(${xprv(2)}/0/*)`, plain].map((text) => ({
      desc: withChecksum(text),
      active: true,
      range: 2_000,
      timestamp: 0,
    }));
    await expect(node.call("importdescriptors", requests)).rejects.toThrow(/no such blocks/);
    node.chain.requireHistory = requireHistory;
    expect(await node.call("listdescriptors", true)).toEqual(before);
    // One of the refused descriptors had the same scripts as the wallet's own account.
    expect(wallet.owns(node.scriptOf(address))).toBe(true);
    expect(await readFile(node.path, "utf8")).not.toContain(Buffer.from(xprv(2)).toString("hex"));
  });

  it("with hardened derivation does not let a locked wallet extend its key pool", async () => {
    const node = await blank("p");
    await load(node, `wpkh(${xprv(1)}/0h/*h)`, { active: true });
    await node.call("walletlock");
    const { range } = (await node.call("listdescriptors")).descriptors[0];
    const last = node.wallets.get("keys")!.record().descriptors![0]!.derived!.at(-1)!;
    const [script] = parseDescriptor(last, regtest).expand(0)!.scripts;
    node.pool.add(foreignPayment([{ value: 5e8, script: script! }], 1));
    await expect(node.call("getnewaddress")).rejects.toMatchObject(code("walletKeypoolRanOut"));
    expect((await node.call("listdescriptors")).descriptors[0].range).toEqual(range);
    await node.call("walletpassphrase", "p", 60);
    await node.call("getnewaddress");
  });
});

describe("a wallet with imported keys", { timeout: 60_000 }, () => {
  it("refuses to unlock if a descriptor in its file was tampered with", async () => {
    const node = await blank("p");
    await load(node, `wpkh(${xprv(1)}/1/*)`, { active: true, internal: true });
    await node.wallets.close();
    const document = decodeWallets(await readFile(node.path, "utf8"));
    const [wallet] = document.wallets;
    const [own] = wallet!.descriptors!;
    const strange = { ...own!, descriptor: withChecksum(`wpkh(${xpub(9)}/1/*)`) };
    await writeFile(node.path, encodeWallets({ ...document, wallets: [{ ...wallet!, descriptors: [strange] }] }));
    const again = withRpc(await node.reopen());
    await expect(again.call("walletpassphrase", "p", 60)).rejects.toThrow(/the file was altered/);
    expect((await again.call("getwalletinfo")).unlocked_until).toBe(0);
  });

  it("gives out no address if a derived key in its file was tampered with", async () => {
    const node = await blank("p");
    await load(node, `wpkh(${xprv(1)}/0h/*h)`, { active: true });
    await node.wallets.close();
    const document = decodeWallets(await readFile(node.path, "utf8"));
    const [wallet] = document.wallets;
    const [own] = wallet!.descriptors!;
    const derived = own!.derived!.with(0, `wpkh(${Buffer.from(master(9).publicKey!).toString("hex")})`);
    const changed = { ...wallet!, descriptors: [{ ...own!, derived }] };
    await writeFile(node.path, encodeWallets({ ...document, wallets: [changed] }));
    const again = withRpc(await node.reopen());
    await again.call("walletpassphrase", "p", 60);
    await expect(again.call("getnewaddress")).rejects.toThrow(/the file was altered/);
  });

  it("sends change to a solvable output, though an active change descriptor has a timelock", async () => {
    const node = withRpc(await openNode());
    await node.call("createwallet", "keys");
    const script = node.scriptOf(await node.call("getnewaddress"));
    node.chain.mine(elsewhere, [foreignPayment([{ value: 5e8, script }], 1)]);
    await load(node, `wsh(and_v(v:pk(${xprv(1)}/1/*),older(10)))`, { active: true, internal: true });
    await node.call("sendtoaddress", strangersAddress, 1);
    const [payment] = node.pool.held.values();
    expect(payment!.outputs).toHaveLength(2);
    const coins = runToEnd(node.wallets.get("keys")!.coins());
    expect(coins).toMatchObject([{ change: true, solvable: true }]);
  });
});

describe("rescanblockchain", { timeout: 60_000 }, () => {
  it("finds payments only between start_height and stop_height", async () => {
    const node = withRpc(await openNode());
    const wallet = await node.wallets.create("first");
    const script = node.scriptOf(await wallet.newAddress());
    node.deepen(4);
    node.chain.mine(elsewhere, [foreignPayment([{ value: 5e8, script }], 1)]);
    node.deepen(4);
    const { descriptors } = await node.call("listdescriptors");
    await node.call("createwallet", "watch", true);
    const requests = descriptors.map(({ desc }: { desc: string }) => ({ desc, timestamp: 2e9 }));
    await node.on("watch", "importdescriptors", requests);
    const found = async (...range: number[]) => {
      expect(await node.on("watch", "rescanblockchain", ...range)).toEqual({
        start_height: range[0],
        stop_height: range[1],
      });
      return node.on("watch", "getbalance");
    };
    expect(await found(0, 4)).toBe(0);
    expect(await found(6, 9)).toBe(0);
    expect(await found(2, 5)).toBe(5);
    expect(await withRpc(await node.reopen()).on("watch", "getbalance")).toBe(5);
  });
});
