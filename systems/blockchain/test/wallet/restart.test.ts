/** A wallet reads its history anew at each start and each rescan. It must then show what it showed before. */
import { readFile, writeFile } from "node:fs/promises";
import { describe, expect, it } from "vitest";
import { withChecksum } from "../../src/address/descriptor.ts";
import { regtest } from "../../src/consensus/params.ts";
import { parseDescriptor } from "../../src/descriptors/descriptor.ts";
import { xprv } from "../support/keys.ts";
import { foreignPayment } from "./support/chain.ts";
import { type RpcNode, withRpc } from "./support/rpc.ts";
import { elsewhere, openNode, strangersAddress, type TestNode } from "./support/wallets.ts";

const desc = withChecksum(`wpkh(${xprv(1)}/0)`);
const FUTURE = 1_800_000_000;
const scriptAt = (text: string, index = 0) => parseDescriptor(text, regtest).expand(index).scripts[0];
const pay = ({ chain }: TestNode, script: Buffer) =>
  chain.mine(elsewhere, [foreignPayment([{ value: 5e8, script }], chain.blocks.length)]);

async function open(options = {}) {
  const node = withRpc(await openNode());
  return { node, wallet: await node.wallets.create("w", options) };
}

/** Starts again without what the wallet saves when it stops. */
async function crash(node: TestNode): Promise<RpcNode> {
  // Writes are queued, so this waits for those that have begun.
  await node.wallets.create("other", { watchOnly: true, atStart: false });
  const file = await readFile(node.path);
  await node.wallets.close();
  await writeFile(node.path, file);
  return withRpc(await node.reopen());
}

async function expectLastingBalance(node: RpcNode, balance: number) {
  expect(await node.call("getbalance")).toBe(balance);
  expect(await (await crash(node)).call("getbalance")).toBe(balance);
}

const taprootAccount = async (node: RpcNode) =>
  (await node.call("listdescriptors", true)).descriptors.find((one) => one.desc.startsWith("tr(") && !one.internal)
    .desc;

describe("a wallet keeps coins", { timeout: 60_000 }, () => {
  it("of a descriptor that is imported again with a later time", async () => {
    const { node } = await open();
    pay(node, scriptAt(desc));
    for (const timestamp of [0, FUTURE]) await node.call("importdescriptors", [{ desc, timestamp }]);
    await expectLastingBalance(node, 5);
  });

  it.each([
    ["a rescan", (node) => node.call("rescanblockchain", 0)],
    ["an import", (node, account) => node.call("importdescriptors", [{ desc: account, timestamp: 0 }])],
  ])("that %s found before the birthday, in an account other than the first", async (_, find) => {
    const { node } = await open({ birthday: 3 });
    const account = await taprootAccount(node);
    await node.wallets.unload("w");
    pay(node, scriptAt(account));
    node.deepen(3);
    await node.wallets.load("w");
    expect(await node.call("getbalance")).toBe(0);
    await find(node, account);
    await expectLastingBalance(node, 5);
  });

  it("that a reorganisation put below a descriptor's birthday", async () => {
    const { node } = await open();
    node.deepen(2);
    await node.call("importdescriptors", [{ desc, timestamp: FUTURE }]);
    node.chain.unwind();
    pay(node, scriptAt(desc));
    await expectLastingBalance(node, 5);
  });

  it("that came before the chain reached the wallet's birthday", async () => {
    const { node, wallet } = await open({ birthday: 100 });
    pay(node, node.scriptOf(await wallet.newAddress()));
    await expectLastingBalance(node, 5);
  });

  it("that came beyond the gap limit after keypoolrefill", async () => {
    const { node } = await open();
    await node.call("keypoolrefill", 30);
    pay(node, scriptAt(await taprootAccount(node), 20));
    await expectLastingBalance(node, 5);
  });
});

it("a new type of address leaves the wallet's birthday as it is", async () => {
  const { node, wallet } = await open({ birthday: 3 });
  node.deepen(5);
  await wallet.newAddress({ type: "legacy" });
  expect(wallet.info().birthday).toBe(3);
});

it("a change address that psbtbumpfee has used is not handed out again after a crash", async () => {
  const { node, wallet } = await open();
  const script = node.scriptOf(await wallet.newAddress());
  pay(node, script);
  const { txid } = await node.call("sendall", [strangersAddress]);
  pay(node, script);
  const { psbt } = await node.call("psbtbumpfee", txid);
  const used = (await node.call("decodepsbt", psbt)).tx.vout.map(({ scriptPubKey }) => scriptPubKey.address);
  expect(used).toHaveLength(2);
  expect(used).not.toContain(await (await crash(node)).call("getrawchangeaddress"));
});
