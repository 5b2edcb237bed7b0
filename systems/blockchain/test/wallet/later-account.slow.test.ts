/** Accounts that a wallet adds only when their first address is asked for. */
import { expect, it } from "vitest";
import { WalletError } from "../../src/wallet-error.ts";
import { foreignPayment } from "./support/chain.ts";
import { withRpc } from "./support/rpc.ts";
import { elsewhere, openNode } from "./support/wallets.ts";

/** The wallet has imported both descriptors of its BIP 44 account, and was paid beyond the gap limit. */
async function imported() {
  const node = withRpc(await openNode());
  const copy = await node.wallets.create("copy");
  const wallet = await node.wallets.create("w", { mnemonic: copy.mnemonic() });
  const addresses: string[] = [];
  while (addresses.length < 32) addresses.push(await copy.newAddress({ type: "legacy" }));
  const { descriptors } = await node.on("copy", "listdescriptors", true);
  await node.wallets.unload("copy");
  const legacy = descriptors.filter(({ desc }) => desc.startsWith("pkh("));
  await node.call(
    "importdescriptors",
    legacy.map(({ desc }) => ({ desc, timestamp: 0, range: 40, next_index: 30 })),
  );
  node.chain.mine(elsewhere, [foreignPayment([{ value: 5e8, script: node.scriptOf(addresses[25]) }], 1)]);
  return { node, wallet, addresses };
}

it("a new account keeps the next index and the coins of its imported descriptors", async () => {
  const { node, wallet, addresses } = await imported();
  const first = await wallet.newAddress({ type: "legacy" });
  const { call } = withRpc(await node.reopen());
  expect(await call("getbalance")).toBe(5);
  expect([first, await call("getnewaddress", "", "legacy")]).toEqual(addresses.slice(30));
  expect(await call("getaddressinfo", await call("getrawchangeaddress", "legacy"))).toMatchObject({ ischange: true });
});

it("an account that can't be added leaves its imported descriptors as they were", async () => {
  const { node, wallet, addresses } = await imported();
  node.chain.mine(node.scriptOf(addresses[0]));
  const before = await node.call("listdescriptors");
  node.chain.requireHistory = () => Promise.reject(new WalletError("pruned", "pruned"));
  await expect(wallet.newAddress({ type: "legacy" })).rejects.toMatchObject({ code: "pruned" });
  expect(await node.call("listdescriptors")).toEqual(before);
});

it.each(["legacy", "p2sh-segwit"])("a rescan finds %s coins whose block came after the restore", async (type) => {
  const node = await openNode();
  const original = await node.wallets.create("original");
  const restored = await node.wallets.create("restored", { mnemonic: original.mnemonic(), birthday: 2 });
  const script = node.scriptOf(await original.newAddress({ type }));
  node.chain.mine(elsewhere, [foreignPayment([{ value: 5e8, script }], 1)]);
  await restored.rescan(0);
  expect(restored.balances().trusted).toBe(5e8);
  expect((await node.reopen()).wallets.get("restored").balances().trusted).toBe(5e8);
});

it("a rescan of recent blocks passes over a missed account whose history is pruned", async () => {
  const node = await openNode();
  const original = await node.wallets.create("original");
  const restored = await node.wallets.create("restored", { mnemonic: original.mnemonic(), birthday: 0 });
  const old = node.scriptOf(await original.newAddress({ type: "legacy" }));
  const recent = node.scriptOf(await original.newAddress({ type: "p2sh-segwit" }));
  node.chain.mine(elsewhere, [foreignPayment([{ value: 5e8, script: old }], 1)]);
  node.chain.mine(elsewhere, [foreignPayment([{ value: 2e8, script: recent }], 2)]);
  node.chain.requireHistory = async (script, first) => {
    if (script.equals(old) && first < 2) throw new WalletError("pruned", "pruned");
  };
  await restored.rescan(2);
  expect(restored.balances().trusted).toBe(2e8);
  await expect(restored.rescan(0)).rejects.toMatchObject({ code: "pruned" });
});
