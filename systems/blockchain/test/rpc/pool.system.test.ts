import { join } from "node:path";
import { expect, it } from "vitest";
import { hashText } from "../../src/primitives/hash.ts";
import { encodeTransaction } from "../../src/primitives/transaction.ts";
import { outputOf, spend } from "../chain/support/node.ts";
import { openRpc } from "./support/node.ts";

it("gettxspendingprevout and getprioritisedtransactions report the mempool's spends and fee deltas", {
  timeout: 60_000,
}, async () => {
  await using rpc = await openRpc();
  const { call, node } = rpc;
  const [coin, other] = await node.matureCoins(2);
  const tx = spend([coin], [{ value: 49e8, owner: 2 }]);
  node.mempool.accept(tx);
  const id = (await call("getrawmempool"))[0];
  const [spent, free] = [coin, other].map(({ hash, index }) => ({ txid: hashText(hash), vout: index }));
  expect(await call("gettxspendingprevout", [spent, free])).toEqual([{ ...spent, spendingtxid: id }, free]);
  await expect(call("gettxspendingprevout", [])).rejects.toMatchObject({ rpcCode: -8 });
  await expect(call("gettxspendingprevout", [{ ...spent, vout: -1 }])).rejects.toMatchObject({ rpcCode: -8 });
  await expect(call("gettxspendingprevout", [{ ...spent, more: 1 }])).rejects.toMatchObject({ rpcCode: -3 });

  const unknown = "11".repeat(32);
  expect(await call("prioritisetransaction", id, 0, 500)).toBe(true);
  await call("prioritisetransaction", unknown, null, -7);
  expect(await call("getprioritisedtransactions")).toEqual({
    [id]: { fee_delta: 500, in_mempool: true, modified_fee: 1e8 + 500 },
    [unknown]: { fee_delta: -7, in_mempool: false },
  });
  await expect(call("prioritisetransaction", id, 1, 500)).rejects.toMatchObject({ rpcCode: -8 });
});

it("sendrawtransaction announces a transaction again if it is already in the mempool", {
  timeout: 60_000,
}, async () => {
  const announced = [];
  await using rpc = await openRpc(undefined, { network: { announce: (id) => announced.push(hashText(id)) } });
  const [coin] = await rpc.node.matureCoins(1);
  const raw = encodeTransaction(spend([coin], [{ value: 49.9999e8, owner: 2 }])).toString("hex");
  const id = await rpc.call("sendrawtransaction", raw);
  expect(announced).toEqual([]);
  expect(await rpc.call("sendrawtransaction", raw)).toBe(id);
  expect(announced).toEqual([id]);
});

it("importmempool loads what another node wrote with savemempool", { timeout: 60_000 }, async () => {
  await using from = await openRpc();
  await using to = await openRpc(undefined, { network: { isSyncing: false } });
  const [coin] = await from.node.matureCoins(1);
  const first = spend([coin], [{ value: 49e8, owner: 2 }]);
  for (const tx of [first, spend([outputOf(first, 0, 2)], [{ value: 48e8, owner: 2 }])]) from.node.mempool.accept(tx);
  const ids = await from.call("getrawmempool");
  await from.call("prioritisetransaction", ids[0], 0, 500);
  const { filename } = await from.call("savemempool");
  expect(filename).toBe(join(from.node.dir, "pool", "mempool.dat"));

  to.node.clock.jump(from.node.clock.now() - to.node.clock.now());
  for (let height = 1; height <= from.node.chain.tip.height; height++)
    await to.call("submitblock", await from.call("getblock", await from.call("getblockhash", height), 0));
  expect(await to.call("importmempool", filename)).toEqual({});
  expect(await to.call("getrawmempool")).toEqual(ids);
  expect(await to.call("getprioritisedtransactions")).toEqual({});
  await to.call("importmempool", filename, { apply_fee_delta_priority: true });
  expect(await to.call("getprioritisedtransactions")).toMatchObject({ [ids[0]]: { fee_delta: 500 } });
  await expect(to.call("importmempool", "/nowhere")).rejects.toMatchObject({ rpcCode: -1 });
});

it("gettxoutproof makes a merkle proof that verifytxoutproof accepts", { timeout: 60_000 }, async () => {
  await using rpc = await openRpc();
  const { call, node } = rpc;
  for (const coin of await node.matureCoins(5)) node.mempool.accept(spend([coin], [{ value: 49e8, owner: 2 }]));
  const ids = await call("getrawmempool");
  await expect(call("gettxoutproof", [ids[0]])).rejects.toThrow("Transaction not yet in block");
  await node.mine(1);
  const block = await call("getbestblockhash");
  const chosen = [ids[1], ids[3]];
  const proof = await call("gettxoutproof", chosen);
  expect(proof).toBe(await call("gettxoutproof", chosen, block));
  expect((await call("verifytxoutproof", proof)).sort()).toEqual(chosen.sort());
  const changed = `${proof.slice(0, 200)}${proof[200] === "0" ? "1" : "0"}${proof.slice(201)}`;
  expect(await call("verifytxoutproof", changed)).toEqual([]);
  await expect(call("gettxoutproof", [])).rejects.toMatchObject({ rpcCode: -8 });
  await expect(call("gettxoutproof", [ids[0], ids[0]])).rejects.toThrow("duplicated txid");
  await expect(call("gettxoutproof", [ids[0], "11".repeat(32)])).rejects.toMatchObject({ rpcCode: -5 });
  await call("invalidateblock", block);
  await expect(call("verifytxoutproof", proof)).rejects.toThrow("Block not found in chain");
});
