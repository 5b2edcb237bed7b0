/** Walks the tables of JSON-RPC, REST and the web API. Every row names a bound, and every bound is checked here. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { addressOfScript } from "../../src/address/address.ts";
import { withChecksum } from "../../src/address/descriptor.ts";
import { createSemaphores, type RequestClass } from "../../src/limits/request-classes.ts";
import { readPool } from "../../src/mempool/file.ts";
import { hashText } from "../../src/primitives/hash.ts";
import { encodeTransaction, txid } from "../../src/primitives/transaction.ts";
import type { RpcContext } from "../../src/rpc/context.ts";
import { createInvoke } from "../../src/rpc/invoke.ts";
import { jsonText } from "../../src/rpc/json.ts";
import { METHOD_CLASSES } from "../../src/rpc/method-classes.ts";
import { ResponseWriter } from "../../src/rpc/response-writer.ts";
import { ROUTES } from "../../src/rpc/rest/routes.ts";
import { rpcMethods } from "../../src/rpc/rpc-methods.ts";
import { answer } from "../../src/rpc/server/protocol.ts";
import { walletMethods } from "../../src/rpc/wallet-methods.ts";
import { ITEMS_PER_STEP, TimeSlicer } from "../../src/time-slices.ts";
import { TransactionViews } from "../../src/web/node/transactions.ts";
import { routes } from "../../src/web/routes/routes.ts";
import { network, outputOf, scriptOf, spend } from "../chain/support/node.ts";
import { TPUB } from "../support/keys.ts";
import { openRpc } from "./support/node.ts";
import { shortSlices, turnsDuring, withLimits } from "./support/turns.ts";

const methods = rpcMethods(walletMethods);
const call = { signal: new AbortController().signal, wallet: undefined };
const written = async (value: unknown): Promise<string> =>
  Buffer.concat(await new ResponseWriter(call.signal).write(value)).toString();
const outputs = (count: number) => Array.from({ length: count }, () => ({ value: 1e6, owner: 1 }));

/** A node whose last block has a transaction with 50 outputs. 40 transactions wait, each with one of these. */
async function busyNode() {
  const rpc = await openRpc();
  onTestFinished(() => rpc[Symbol.asyncDispose]());
  const [coin] = await rpc.node.matureCoins(1);
  const wide = spend([coin!], [...outputs(49), { value: 49e8, owner: 1 }]);
  rpc.node.mempool.accept(wide);
  await rpc.node.mine(1);
  for (let at = 0; at < 40; at++) rpc.node.mempool.accept(spend([outputOf(wide, at, 1)], [{ value: 9e5, owner: 1 }]));
  return { ...rpc, wide, tip: hashText(rpc.node.chain.tip.hash) };
}

describe("the resource limits of RPC methods and routes", () => {
  it("are declared for every method and route, and for no method that does not exist", () => {
    expect(methods.map(({ name }) => name).sort()).toEqual(Object.keys(METHOD_CLASSES).sort());
    const known: readonly RequestClass[] = ["fixed", "request", "ledger", "scan", ...createSemaphores().keys()];
    const rows = [
      ...methods.map(({ name, requestClass }) => [name, requestClass] as const),
      ...ROUTES.map(([prefix, requestClass]) => [prefix, requestClass] as const),
      ...routes.map(({ path, requestClass }) => [path, requestClass] as const),
    ];
    expect(rows.filter(([, requestClass]) => !known.includes(requestClass))).toEqual([]);
  });

  const limited = methods.filter(({ requestClass }) => createSemaphores().has(requestClass) && requestClass !== "wait");
  it.each(limited)("limit concurrent calls of $name until their results are written", async (method) => {
    const run = vi.fn();
    const invoke = createInvoke({} as RpcContext, [{ ...method, parameters: {}, run }]);
    const writing: (() => void)[] = [];
    const first = Array.from({ length: 8 }, () =>
      invoke(method.name, [], { ...call, whenWritten: (done) => writing.push(done) }),
    );
    await new Promise(setImmediate);
    expect(run).toHaveBeenCalledTimes(method.requestClass === "mempool" ? 2 : 4);
    for (const each of first) {
      await each;
      writing.shift()?.();
    }
    expect(run).toHaveBeenCalledTimes(8);
  });
});

describe("a large JSON-RPC response", () => {
  it("yields to the event loop while it is serialised, and equals the synchronous result", async () => {
    const { invoke, wide, tip, call: ask } = await busyNode();
    const hex = encodeTransaction(wide).toString("hex");
    const { checksum } = await ask("getdescriptorinfo", `wpkh(${TPUB}/*)`);
    const psbt = await ask("converttopsbt", hex, true);
    const spent = Array.from({ length: 40 }, (_, vout) => ({ txid: hashText(txid(wide)), vout }));
    const calls = {
      getblock: [tip, 3],
      getrawtransaction: [hashText(txid(wide)), 2],
      decoderawtransaction: [hex],
      decodepsbt: [psbt],
      getrawmempool: [true],
      getblocktemplate: [],
      gettxspendingprevout: [spent],
      deriveaddresses: [`wpkh(${TPUB}/*)#${checksum}`, 39],
      scantxoutset: ["start", [`raw(${wide.outputs[0]!.script.toString("hex")})`]],
    };
    shortSlices();
    for (const [name, params] of Object.entries(calls)) {
      const result = await invoke(name, params, call);
      const { value, turns } = await turnsDuring(() => written(result));
      expect(value, name).toBe(jsonText(result));
      expect(turns, name).toBeGreaterThanOrEqual(39);
    }
  });

  it("yields to the event loop within the asm and descriptor of a long script", async () => {
    const { invoke } = await busyNode();
    const hex = `${"7602ff00".repeat(50_000)}05`;
    const result = await invoke("decodescript", [hex], call);
    shortSlices();
    const { value, turns } = await turnsDuring(() => written(result));
    const [asm, desc] = [`${"OP_DUP 255 ".repeat(50_000)}[error]`, withChecksum(`raw(${hex})`)];
    expect(value === JSON.stringify({ asm, desc, type: "nonstandard" })).toBe(true);
    expect(turns).toBeGreaterThanOrEqual(40);
  });

  it("shows the mempool as it was at the time of the call", async () => {
    const { invoke, node, call: ask } = await busyNode();
    const before = await ask("getrawmempool", true);
    const result = await invoke("getrawmempool", [true], call);
    const [parent] = node.mempool.entries();
    expect(node.mempool.accept(spend([outputOf(parent!.tx, 0, 1)], [{ value: 8e5, owner: 1 }])).ok).toBe(true);
    expect(JSON.parse(await written(result))).toEqual(before);
  });

  it("is refused above the size limit, and the rest of its batch is skipped; small results are kept", async () => {
    const invoke = vi.fn(async (name: string) => (name === "large" ? Array(20).fill("x".repeat(100_000)) : name));
    const batch = JSON.stringify(["small", "large", "pay"].map((method, id) => ({ id, method })));
    const answers = async (maxBytes: number) =>
      JSON.parse(Buffer.concat((await answer(batch, invoke, call, { maxBytes })).body).toString());
    expect(await answers(1_500_000)).toMatchObject([
      { result: "small" },
      { error: { code: -7, message: expect.stringContaining("was carried out, but its result is not sent") } },
      { error: { code: -7, message: expect.stringContaining("not carried out: an answer has at most 1500000 bytes") } },
    ]);
    expect(invoke).toHaveBeenCalledTimes(2);
    expect(await answers(1)).toMatchObject([{ result: "small" }, { error: { code: -7 } }, { error: { code: -7 } }]);
  });
});

describe("a JSON-RPC request", () => {
  const ask = async (text: string) => Buffer.concat((await answer(text, async () => "done", call)).body).toString();

  it("may have at most 500,000 values and 512 nesting levels, not counting the content of strings", async () => {
    const withParams = (params: string) => ask(`{"id":1,"method":"m","params":${params}}`);
    expect(await withParams(`[${"0,".repeat(500_000)}0]`)).toContain("at most 500000 values");
    expect(await withParams("[".repeat(512) + "]".repeat(512))).toContain("at most 512 levels");
    expect(await withParams("[".repeat(511) + "]".repeat(511))).toContain("done");
    expect(await withParams(JSON.stringify(["\\", `"${"[,".repeat(500_000)}`]))).toContain("done");
  });

  it("that is a batch yields to the event loop between its calls", async () => {
    shortSlices();
    const { turns } = await turnsDuring(() => ask(JSON.stringify(Array(50).fill({ id: 1, method: "m" }))));
    expect(turns).toBeGreaterThanOrEqual(49);
  });

  it("with many inputs or descriptors yields to the event loop", async () => {
    const { wide, call: rpc } = await busyNode();
    const inputs = Array.from({ length: 40 }, (_, vout) => ({ txid: hashText(txid(wide)), vout }));
    const [hex, psbt] = [await rpc("createrawtransaction", inputs, []), await rpc("createpsbt", inputs, [])];
    const calls = {
      signrawtransactionwithkey: [hex, []],
      combinerawtransaction: [[hex, hex]],
      analyzepsbt: [psbt],
      finalizepsbt: [psbt],
      utxoupdatepsbt: [psbt],
      descriptorprocesspsbt: [psbt, []],
      scantxoutset: ["start", Array(40).fill("raw(51)")],
    };
    shortSlices();
    for (const [name, params] of Object.entries(calls))
      expect((await turnsDuring(() => rpc(name, ...params))).turns, name).toBeGreaterThanOrEqual(39);
  });

  it("yields to the event loop while parsing a large transaction, many addresses or mempool.dat", async () => {
    const { node, wide, call: rpc } = await busyNode();
    const hex = encodeTransaction({ ...wide, outputs: Array(40 * ITEMS_PER_STEP).fill(wide.outputs[0]) }).toString(
      "hex",
    );
    const addresses = Array.from({ length: 40 }, (_, owner) => ({ [addressOfScript(scriptOf(owner), network)!]: 1 }));
    const calls = {
      decoderawtransaction: [hex],
      testmempoolaccept: [[hex]],
      createrawtransaction: [[], addresses],
      createpsbt: [[], addresses],
    };
    shortSlices();
    for (const [name, params] of Object.entries(calls))
      expect((await turnsDuring(() => rpc(name, ...params))).turns, name).toBeGreaterThanOrEqual(39);
    const path = (await node.mempool.save()) as string;
    const pauses = vi.spyOn(TimeSlicer.prototype, "next");
    onTestFinished(() => pauses.mockRestore());
    expect((await readPool(path))?.waiting).toHaveLength(40);
    expect(pauses.mock.calls.length).toBeGreaterThanOrEqual(40);
  });

  it("is refused if it exceeds the limits on coins, keys, PSBT bytes, operations or outputs", async () => {
    const { wide, call: rpc } = await busyNode();
    const psbt = await rpc(
      "createpsbt",
      [0, 1].map((vout) => ({ txid: hashText(txid(wide)), vout })),
      [],
    );
    withLimits({ coins: 49, signingKeys: 10, psbtBytes: 3_000 });
    await expect(rpc("scantxoutset", "start", [`raw(${wide.outputs[0]!.script.toString("hex")})`])).rejects.toThrow(
      "at most 49 coins",
    );
    await expect(rpc("utxoupdatepsbt", psbt, [`wpkh(${TPUB}/*)`])).rejects.toThrow("more than 10 keys");
    await expect(rpc("utxoupdatepsbt", psbt)).rejects.toThrow("more than 3000 bytes");
    await expect(rpc("decodescript", "af".repeat(1_000_001))).rejects.toThrow("1000000 operations");
    await expect(rpc("createpsbt", [], Array(32_259).fill({ data: "" }))).rejects.toThrow("no block has room");
  });

  it("that long-polls is refused while 48 others are waiting", async () => {
    const { invoke, node, call: rpc } = await busyNode();
    const height = node.chain.tip.height + 1;
    const waiting = Array.from({ length: 48 }, () =>
      invoke("waitforblockheight", [height], { ...call, signal: new AbortController().signal }),
    );
    await expect(rpc("waitfornewblock")).rejects.toThrow("Too many calls wait");
    await node.mine(1);
    await Promise.all(waiting);
    expect(await rpc("waitforblockheight", 1)).toMatchObject({ height });
  });
});

it("a REST page of transactions yields to the event loop, and is refused with too many outputs", async () => {
  const { node, wide } = await busyNode();
  const entry = (tx: typeof wide) => ({ tx, coins: [], time: 0 }) as never;
  const views = new TransactionViews(node.chain);
  shortSlices();
  expect((await turnsDuring(() => views.waiting([entry(wide)]))).turns).toBeGreaterThanOrEqual(50);
  const widest = { ...wide, outputs: Array(120_000).fill(wide.outputs[0]) };
  await expect(views.waiting([entry(widest)])).rejects.toThrow("ask with a smaller limit");
});

it("a transaction that is read from a large block does not keep the block in memory", async () => {
  const { node } = await busyNode();
  const [coin] = await node.matureCoins(1);
  // Larger than the slabs that small buffers share, which have 64 KiB in Node.js 26.
  const large = spend([coin!], outputs(2000));
  const [coinbase] = (await node.miner.generateBlock(Buffer.of(0x51), [large])).transactions;
  const found = await node.chain.transaction(txid(coinbase!));
  expect(found?.tx.outputs[0]?.script.buffer.byteLength).toBeLessThan(encodeTransaction(large).length);
});

it("checking a mempool entry's replaceability visits a shared ancestor only once", async () => {
  const { node } = await busyNode();
  const [coin] = await node.matureCoins(1);
  const final = { sequence: 0xffff_ffff };
  const line = [spend([{ ...coin!, ...final }], Array(12).fill({ value: 4e8, owner: 1 }))];
  for (let n = 1; n < 12; n++)
    line.push(
      spend(
        line.map((tx) => ({ ...outputOf(tx, n, 1), ...final })),
        Array(12).fill({ value: 1e6, owner: 1 }),
      ),
    );
  for (const tx of line) expect(node.mempool.accept(tx).ok).toBe(true);
  const signals = vi.fn(() => false);
  Object.defineProperty(node.mempool.get(txid(line[0]!)), "signals", { get: signals });
  expect(node.mempool.get(txid(line[11]!))?.isReplaceable).toBe(false);
  expect(signals).toHaveBeenCalledOnce();
});

it("connecting a block yields to the event loop, and readers see a matching tip and UTXO set", async () => {
  const { node } = await busyNode();
  const [coin] = await node.matureCoins(1);
  const large = spend([coin!], outputs(2000));
  const block = await node.miner.generateBlock(Buffer.of(0x51), [large], { submit: false });
  const { tip } = node.chain;
  const sights = new Set<string>();
  const look = () => sights.add([node.chain.tip === tip, !node.chain.coin(outputOf(large, 1999, 1))].join());
  shortSlices();
  const pauses = vi.spyOn(TimeSlicer.prototype, "next");
  onTestFinished(() => pauses.mockRestore());
  expect((await turnsDuring(() => node.chain.addBlock(block), look)).value).toMatchObject({ ok: true });
  look();
  expect(pauses.mock.calls.length).toBeGreaterThan(60);
  expect([...sights]).toEqual(["true,true", "false,false"]);
});
