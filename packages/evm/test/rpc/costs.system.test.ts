/** Methods do no more work than their answers need. The tests count work, and check that the shortcuts are right. */
import { afterEach, expect, it, vi } from "vitest";
import { EncodedBlock } from "../../src/block/indexed.ts";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { createdAddress } from "../../src/crypto/address.ts";
import { StateLayer } from "../../src/rpc/call/layer.ts";
import { openContext } from "../../src/rpc/context.ts";
import { resolveLimits } from "../../src/rpc/limits.ts";
import { callMethod } from "../../src/rpc/methods/methods.ts";
import { resultText } from "../../src/rpc/server/dispatch.ts";
import { beginReplay, replayTransaction } from "../../src/rpc/trace/replay.ts";
import { Overlay } from "../../src/state/rows.ts";
import { accounts, genesis, openSharedNode, transfer } from "../chain/support.ts";
import { ENDLESS } from "./heavy.ts";

/** Counts its calls in slot 0. Each call also fills the slot of its number, and logs that number as a topic. */
const COUNTER = "5f54600101805f558080555f5fa1";
const CALLS = 260;
const sender = accounts[0]!;
const to = createdAddress(sender.address, 0n);
const word = (value: number) => `0x${value.toString(16).padStart(64, "0")}`;

const { node, backend } = await openSharedNode(genesis);
const creation = { to: undefined, data: fromHex(`0x6d${COUNTER}5f52600e6012f3`) };
for (let nonce = 0; nonce <= CALLS; nonce++)
  node.submit(transfer(sender, nonce, { gasLimit: 100_000n, ...(nonce === 0 ? creation : { to }) }).encoded);
const { block } = node.mine({});
const context = openContext(backend, resolveLimits({ evmTimeoutMs: 0 }));
const { chain, caller } = context;
const head = toHex(node.chain.headHash);
const ask = async (name: string, ...params: unknown[]) =>
  JSON.parse(resultText(await callMethod(context, undefined, name, params)));

afterEach(() => void vi.restoreAllMocks());

function countListedSlots(): () => number {
  const { mock } = vi.spyOn(caller.machine, "changes");
  return () => mock.results.flatMap(({ value }) => value.accounts).flatMap(({ storage }) => storage).length;
}

it("intermediate roots handle each change once, and equal those of all changes so far", async () => {
  const listed = countListedSlots();
  const roots = await ask("debug_intermediateRoots", head);
  expect(listed()).toBeLessThan(3 * CALLS);
  const replayer = { chain, machine: caller.machine };
  const { parentHash } = block.header;
  beginReplay(replayer, chain.state(parentHash)!, block);
  for (const [index, transaction] of block.transactions.entries()) {
    replayTransaction(replayer, transaction);
    if (index < 3 || index > 254)
      expect(roots[index]).toBe(toHex(chain.draft(parentHash, caller.machine.changes()).root));
  }
});

it("the prestates of a block take linear time, and show the earlier transactions' changes", async () => {
  const listed = countListedSlots();
  const traces = await ask("debug_traceBlockByHash", head, {
    tracer: "prestateTracer",
    tracerConfig: { diffMode: true },
  });
  expect(listed()).toBeLessThan(5 * CALLS);
  const { pre, post } = traces[9].result;
  expect(pre[toHex(to)].storage).toEqual({ [word(0)]: word(8) });
  expect(post[toHex(to)].storage).toEqual({ [word(0)]: word(9), [word(9)]: word(9) });
});

it("a read after many drafts passes few of them, and each draft keeps its state", () => {
  const account = node.chain.state.account(to);
  const slot = (number: number) => fromHex(word(number));
  const drafts = [chain.draft(node.chain.headHash, { accounts: [], codes: [] })];
  for (let number = 1; number <= 64; number++) {
    const change = { address: to, account, isStorageCleared: false, storage: [{ key: slot(number), value: slot(0) }] };
    drafts.push(chain.draft(drafts.at(-1)!, { accounts: [change], codes: [] }));
  }
  expect(drafts.map(({ reader }) => reader.storage(to, slot(9))?.[0])).toEqual(
    drafts.map((_, i) => (i < 9 ? 9 : undefined)),
  );
  const passed = vi.spyOn(Overlay.prototype, "get");
  expect(drafts.at(-1)!.reader.storage(to, slot(99))?.[0]).toBe(99);
  expect(passed.mock.calls.length).toBeLessThan(9);
});

it("a layer hides the slots of an account that was destroyed and created again", () => {
  const layer = new StateLayer(node.chain.state);
  const [first, second] = [fromHex(word(1)), fromHex(word(2))];
  const change = { address: to, account: layer.account(to), isStorageCleared: false, storage: [] };
  for (const each of [{ storage: [{ key: first, value: Uint8Array.of(7) }] }, { account: undefined }, {}])
    layer.add({ accounts: [{ ...change, ...each }], codes: [] });
  expect([layer.storage(to, first), layer.storage(to, second)]).toEqual([undefined, undefined]);
  expect(layer.changes().accounts).toEqual([{ ...change, isStorageCleared: true }]);
});

it("a search decodes only the receipts that may match", async () => {
  const decoded = vi.spyOn(EncodedBlock.prototype, "receipt");
  const logs = await ask("eth_getLogs", { fromBlock: "0x0", topics: [word(9)] });
  expect(logs).toMatchObject([{ logIndex: "0x8", transactionHash: toHex(block.transactions[9]!.hash) }]);
  expect(decoded.mock.calls).toEqual([[9]]);
});

it("the fee history reads a block once for each list of percentiles, and decodes no transaction", async () => {
  const read = vi.spyOn(chain, "indexedBlock");
  const decoders = [vi.spyOn(chain, "block"), vi.spyOn(EncodedBlock.prototype, "transaction")];
  for (const percentiles of [[50], [10, 90], [50], [10, 90]])
    expect((await ask("eth_feeHistory", 1, "latest", percentiles)).reward).toEqual([
      percentiles.map(() => "0x3b9aca00"),
    ]);
  expect(read).toHaveBeenCalledTimes(2);
  for (const decode of decoders) expect(decode).not.toHaveBeenCalled();
});

it("a chain whose indexed blocks have only the basic methods still gives the fee history", async () => {
  const basic = {
    header: block.header,
    transaction: vi.fn(),
    receipt: vi.fn(),
    gasBefore: vi.fn(),
    logsBefore: vi.fn(),
  };
  const read = vi.spyOn(chain, "indexedBlock").mockReturnValue(basic as never);
  expect((await ask("eth_feeHistory", 1, "latest", [33])).reward).toEqual([["0x3b9aca00"]]);
  expect(read).toHaveBeenCalled();
  read.mockRestore();
});

it("a tracer gets only the instructions that it names, and a loop of others still ends at the deadline", () => {
  const seen: number[] = [];
  const tracer = { opcodes: new Set([0x55]), step: ({ opcode }) => void seen.push(opcode) };
  const base = { header: block.header, state: node.chain.state };
  caller.call(base, { to }, { tracer });
  const shouldAbort = vi.fn(() => shouldAbort.mock.calls.length > 3);
  const deadline = { shouldAbort, error: () => new RangeError("too late") as never };
  expect(() => caller.call(base, { data: fromHex(ENDLESS) }, { tracer, deadline })).toThrow("too late");
  expect(seen).toEqual([0x55, 0x55]);
});

it("the fee history weighs tips by their gas, in whatever order the block has them", async () => {
  for (const [index, maxPriorityFeePerGas] of [7n, 7n, 3n, 9n, 7n].entries())
    node.submit(transfer(sender, CALLS + 1 + index, { maxPriorityFeePerGas }).encoded);
  const { reward } = await ask("eth_feeHistory", 1, "pending", [0, 20, 21, 80, 81, 100]);
  expect(reward).toEqual([["0x3", "0x3", "0x7", "0x7", "0x9", "0x9"]]);
});
