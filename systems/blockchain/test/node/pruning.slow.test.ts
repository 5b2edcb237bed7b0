/** A pruned node through its settings, JSON-RPC, REST and wallets. */
import { expect, it } from "vitest";
import { withChecksum } from "../../src/address/descriptor.ts";
import { openWholeNode } from "../support/whole-node.ts";

const KEPT = 288;
/** Opens a webserver, or restarts `before` with other flags. */
async function open(flags: readonly string[], before?: Awaited<ReturnType<typeof openWholeNode>>) {
  await before?.stop();
  const opened = await openWholeNode(["--node-is-web-server", "--web-port", "0", ...flags], { dir: before?.dir });
  const rest = async (path: string) => {
    const answer = await fetch(`http://127.0.0.1:${opened.web!.port}/api/v1/${path}`);
    return { status: answer.status, ...((await answer.json()) as { data: never; error: string | null }) };
  };
  return { ...opened, rest };
}

it("a pruned node keeps its wallets' transactions, and refuses to rescan pruned blocks", {
  timeout: 180_000,
}, async () => {
  const full = await open([]);
  await expect(full.call("pruneblockchain", 1)).rejects.toMatchObject({ rpcCode: -1, message: /not in prune mode/ });
  const wallet = await full.wallets.defaultWallet();
  const spare = await full.wallets.create("spare");
  const [mine, spares] = [await wallet.newAddress(), await spare.newAddress()];
  // The first address of the words "abandon ... about".
  const stranger = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
  const [first] = await full.call<string[]>("generatetoaddress", 2, mine);
  await full.call("generatetoaddress", 2, spares);
  const [foreign] = await full.call<string[]>("generatetoaddress", 101, stranger);
  const { txid } = await wallet.send([{ address: spares, amount: 1e8 }]);
  await full.call("generatetoaddress", 1, stranger);
  const before = [wallet, spare].map((one) => one.balances().confirmed);
  await full.wallets.unload("spare");

  const node = await open(["--prune", "1"], full);
  await expect(node.call("pruneblockchain", 106)).rejects.toThrow("Blockchain is too short for pruning.");
  await node.call("generatetoaddress", KEPT, stranger);
  expect(await node.call("getblockchaininfo")).toMatchObject({
    pruned: true,
    pruneheight: 0,
    automatic_pruning: false,
  });
  await expect(node.call("pruneblockchain", -1)).rejects.toMatchObject({ rpcCode: -8 });
  await expect(node.call("pruneblockchain", 1000)).rejects.toMatchObject({ rpcCode: -8 });
  expect(await node.call("pruneblockchain", 390)).toBe(106);
  expect(await node.call("getblockchaininfo")).toMatchObject({ pruneheight: 107 });
  expect(await node.call("getnetworkinfo")).toMatchObject({
    localservicesnames: ["WITNESS", "NETWORK_LIMITED", "P2P_V2"],
  });
  for (const verbosity of [0, 1, 2])
    await expect(node.call("getblock", first, verbosity)).rejects.toMatchObject({
      rpcCode: -1,
      message: "Block not available (pruned data)",
    });
  expect(await node.call("getblockheader", first)).toMatchObject({ height: 1, nTx: 1 });

  const again = await open(["--prune", "550"], node);
  await again.wallets.load("spare");
  const names = ["default", "spare"];
  expect(names.map((name) => again.wallets.get(name)!.balances().confirmed)).toEqual(before);
  expect(again.wallets.get("spare")!.transaction(txid)).toMatchObject({ amount: 1e8 });
  await again.wallets.get("spare")!.rescan(0);

  // Blocks and balances are still there, their transactions are not.
  expect(await again.rest(`blockchain/blocks/${foreign}`)).toMatchObject({
    status: 200,
    data: { height: 5, transaction_count: 1 },
  });
  expect(await again.rest(`blockchain/blocks/${foreign}/transactions`)).toMatchObject({
    status: 410,
    error: /pruned the transactions of/,
  });
  expect(await again.rest(`transactions/${txid}`)).toMatchObject({ status: 200, data: { block_height: 106 } });
  expect(await again.rest("transactions?limit=1&page=289")).toMatchObject({ data: { total: KEPT, items: [] } });

  expect(await again.rest(`transactions/address/${stranger}?limit=100&page=3`)).toMatchObject({
    data: { total: KEPT },
  });

  // Nobody knew these words here when their payments were pruned.
  const mnemonic = `${"abandon ".repeat(11)}about`;
  await expect(again.wallets.create("late", { mnemonic })).rejects.toThrow(/Can't rescan beyond pruned data/);
  expect(again.wallets.names().sort()).toEqual(names);
  await again.wallets.create("late", { mnemonic, birthday: 107 });
});

it("a wallet's transaction stays conflicted after the conflicting block is pruned", { timeout: 180_000 }, async () => {
  const full = await open(["--prune", "1"]);
  const wallet = await full.wallets.defaultWallet();
  // A key that no wallet has.
  const key = "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA";
  const { descriptor, checksum } = await full.call<{ descriptor: string; checksum: string }>(
    "getdescriptorinfo",
    `wpkh(${key})`,
  );
  const [foreign] = await full.call<string[]>("deriveaddresses", descriptor);
  expect(checksum).toBeTruthy();
  const stranger = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
  const [own] = await full.call<string[]>("generatetoaddress", 1, await wallet.newAddress());
  const [other] = await full.call<string[]>("generatetoaddress", 1, foreign);
  await full.call("generatetoaddress", 100, stranger);
  const reward = async (hash) => (await full.call<{ tx: string[] }>("getblock", hash)).tx[0];
  const [mine, theirs] = [await reward(own), await reward(other)].map((txid) => ({ txid, vout: 0 }));
  const pay = async (inputs, amount) => {
    const raw = await full.call("createrawtransaction", inputs, [{ [stranger]: amount }]);
    const { hex } = await full.call<{ hex: string }>("signrawtransactionwithkey", raw, [key]);
    return (await full.call<{ hex: string }>("signrawtransactionwithwallet", hex)).hex;
  };
  const txid = await full.call<string>("sendrawtransaction", await pay([mine, theirs], 99.999));
  await full.call("generateblock", stranger, [await pay([theirs], 49.99)]);
  expect(wallet.transaction(txid)).toMatchObject({ status: { kind: "conflicted", depth: -1 } });
  await full.call("generatetoaddress", KEPT, stranger);
  expect(await full.call("pruneblockchain", 103)).toBe(103);

  const again = await open(["--prune", "1"], full);
  expect(again.wallets.get("default")?.transaction(txid)).toMatchObject({
    status: { kind: "conflicted", depth: -1 - KEPT },
  });
  expect(again.wallets.get("default")?.balances().confirmed).toBe(50e8);
});

it("a wallet still loads and rescans after pruning has passed its birthday", { timeout: 180_000 }, async () => {
  const node = await open(["--prune", "1"]);
  const [used, stranger] = ["bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk", "mipcBbFg9gMiCh81Kj8tqqdgoZub1ZJRfn"];
  await node.call("generatetoaddress", 1, used);
  await node.call("generatetoaddress", KEPT + 1, stranger);
  await node.call("pruneblockchain", 2);
  await node.wallets.create("late", { mnemonic: `${"abandon ".repeat(11)}about`, birthday: KEPT });
  const request = { descriptor: withChecksum(`addr(${used})`), timestamp: 2 ** 32 };
  const watcher = await node.wallets.create("watcher", { watchOnly: true });
  await watcher.importDescriptors([request]);
  await node.call("generatetoaddress", 1, used);
  await node.call("generatetoaddress", KEPT, stranger);
  expect(await node.call("pruneblockchain", KEPT + 3)).toBe(KEPT + 3);
  await watcher.importDescriptors([request]);
  await expect(watcher.importDescriptors([{ ...request, timestamp: 0 }])).rejects.toMatchObject({ code: "pruned" });
  await expect(watcher.rescan(0)).rejects.toMatchObject({ code: "pruned" });

  const { wallets } = await open(["--prune", "1"], node);
  expect(["late", "watcher"].map((name) => wallets.get(name)?.balances().confirmed)).toEqual([25e8, 25e8]);
});
