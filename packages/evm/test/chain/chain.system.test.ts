import { describe, expect, it } from "vitest";
import { decodeBlock, encodeBlock } from "../../src/block/block.ts";
import { hashHeader } from "../../src/block/header.ts";
import { toHex } from "../../src/bytes/hex.ts";
import { importBlocks } from "../../src/chain/import.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { openChain } from "../../src/chain/open.ts";
import { developmentGenesis } from "../../src/dev/genesis.ts";
import { asRlpList, decodeRlp } from "../../src/rlp/decode.ts";
import { encodeRlp } from "../../src/rlp/encode.ts";
import { accounts, genesis, mineTransfers, openTestChain, testFolder, transfer } from "./support.ts";

const [alice, bob] = accounts;
const chunksOf = async function* (bytes: Uint8Array, size: number) {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
};

describe("a chain", () => {
  it("imports another chain's exported blocks, and reaches the same head and state", async () => {
    const source = await openTestChain();
    const blocks = mineTransfers(source, 5);
    const copy = await openTestChain();
    const stream = Buffer.concat(blocks);
    expect(await importBlocks(copy, chunksOf(stream, 100))).toEqual({ added: 5, known: 0 });
    expect(toHex(copy.headHash)).toBe(toHex(source.headHash));
    expect(copy.state.account(alice!.address)).toEqual(source.state.account(alice!.address));
    expect(copy.state.account(alice!.address)?.nonce).toBe(5n);
    expect(await importBlocks(copy, chunksOf(stream, 1_000))).toEqual({ added: 0, known: 5 });
  });

  it("reuses pooled transactions when it decodes a block, and decodes the others", async () => {
    const [source, node] = [new ChainNode(await openTestChain()), new ChainNode(await openTestChain())];
    const [known, unknown] = [transfer(alice!, 0), transfer(alice!, 1)];
    const { block } = source.build({ transactions: [known, unknown] });
    node.submit(known.encoded);
    const decoded = node.decodeBlock(encodeBlock(block));
    expect(decoded.transactions[0]).toBe(node.pool.get(known.hash));
    expect(encodeBlock(decoded)).toEqual(encodeBlock(block));
    expect(node.chain.import(decoded)?.receipts).toHaveLength(2);
  });

  it("refuses a block with a legacy transaction wrapped in an RLP string, even if its pool has it", async () => {
    const node = new ChainNode(await openTestChain());
    const legacy = transfer(alice!, 0, { type: 0 });
    node.submit(legacy.encoded);
    const [header, , ...rest] = asRlpList(decodeRlp(encodeBlock(node.build({}).block)));
    expect(() => node.decodeBlock(encodeRlp([header!, [legacy.encoded], ...rest]))).toThrow("has no place there");
  });

  it("builds a block of given transactions, and none if one of them is invalid", async () => {
    const { header, transactions } = decodeBlock(mineTransfers(await openTestChain(), 1)[0]!);
    const node = new ChainNode(await openTestChain());
    node.submit(transfer(bob!, 0).encoded);
    const template = { timestamp: header.timestamp };
    expect(toHex(hashHeader(node.build({ ...template, transactions }).block.header))).toBe(toHex(hashHeader(header)));
    for (const wrong of [transfer(alice!, 1), transfer(alice!, 0, { chainId: 8n })])
      expect(() => node.build({ ...template, transactions: [wrong] })).toThrow("can't be in the block");
    const tooMuch = { ...template, gasLimit: 30_000n, transactions: [transfer(alice!, 0), transfer(alice!, 1)] };
    expect(() => node.build(tooMuch)).toThrow("can't be in the block");
  });

  it("finds blocks, receipts and transactions", async () => {
    const chain = await openTestChain();
    const block = decodeBlock(mineTransfers(chain, 2)[1]!);
    const { hash } = block.transactions[0]!;
    const position = chain.reader.position(hash);
    expect(position).toEqual({ block: chain.reader.hashAt(2n), index: 0 });
    expect(chain.reader.receipts(position!.block)).toMatchObject([{ status: 1, cumulativeGasUsed: 21_000n }]);
    expect(toHex(chain.reader.block(position!.block)!.transactions[0]!.sender)).toBe(toHex(alice!.address));
    expect(chain.reader.state(chain.reader.hashAt(1n)!)?.account(alice!.address)?.nonce).toBe(1n);
  });

  it("refuses a block that is changed, out of order or cut off, and keeps those before it", async () => {
    const source = await openTestChain();
    const [first, second, third] = mineTransfers(source, 3) as [Uint8Array, Uint8Array, Uint8Array];
    const chain = await openTestChain();
    expect(() => chain.import(decodeBlock(second))).toThrow("Give the blocks in order");
    chain.import(decodeBlock(first));
    const block = decodeBlock(second);
    const forged = { ...block, header: { ...block.header, stateRoot: new Uint8Array(32) } };
    expect(() => chain.import(forged)).toThrow(/^Block 2 is invalid: its stateRoot is 0x00/);
    const stream = Buffer.concat([first, second, third.subarray(0, 50)]);
    await expect(importBlocks(chain, chunksOf(stream, 64))).rejects.toThrow("It was cut off");
    expect(chain.head.number).toBe(2n);
    await expect(importBlocks(chain, chunksOf(Buffer.from("no blocks"), 64))).rejects.toThrow("not a stream of blocks");
  });

  it("rewinds to an earlier block, and returns the undone transactions to the pool", async () => {
    const chain = await openTestChain();
    mineTransfers(chain, 1);
    const { position } = chain;
    const node = new ChainNode(chain, { now: () => 1_000_000 });
    const undone = transfer(alice!, 1);
    node.submit(undone.encoded);
    node.mine({ timestamp: 5_000n });
    const events: string[] = [];
    node.service.subscribe((event) => events.push(event.type === "head" ? `-${event.disconnected.length}` : "pending"));
    chain.rewind(position);
    expect(chain.head.number).toBe(1n);
    expect(chain.reader.position(undone.hash)).toBeUndefined();
    expect(chain.reader.hashAt(2n)).toBeUndefined();
    expect(node.pool.get(undone.hash)?.nonce).toBe(1n);
    expect(events).toEqual(["-1"]);
    expect(node.mine({ timestamp: 6_000n }).block.transactions).toHaveLength(1);
  });

  it("fills a block with the best-paying transactions, up to its gas limit", async () => {
    const chain = await openTestChain();
    const node = new ChainNode(chain, { now: () => 1_000_000 });
    const tip = (gwei: bigint) => ({ maxPriorityFeePerGas: gwei * 10n ** 9n });
    const [low, high] = [transfer(alice!, 0, tip(1n)), transfer(bob!, 0, tip(3n))];
    for (const one of [low, high]) node.submit(one.encoded);
    const { block } = node.mine({ timestamp: 2_000n, gasLimit: 40_000n });
    expect(block.transactions.map(({ hash }) => toHex(hash))).toEqual([toHex(high.hash)]);
    expect(node.pool.size).toMatchObject({ all: 1, pending: 1 });
  });

  it("rebuilds the pending block only when something has changed", async () => {
    const node = new ChainNode(await openTestChain(), { now: () => 1_000_000 });
    const pending = () => node.service.pool.pendingBlock();
    const empty = await pending();
    expect(await pending()).toBe(empty);
    node.submit(transfer(alice!, 0).encoded);
    expect((await pending()).block.transactions).toHaveLength(1);
    node.mine({ timestamp: 2_000n });
    expect((await pending()).block).toMatchObject({ header: { number: 2n }, transactions: [] });
  });

  it("refuses transactions with geth's messages", async () => {
    const node = new ChainNode(await openTestChain(), { now: () => 1_000_000 });
    const submit = (fields: Parameters<typeof transfer>[2]) => () => node.submit(transfer(alice!, 0, fields).encoded);
    expect(submit({ chainId: 8n })).toThrow("invalid sender: invalid chain id for signer: have 8 want 7");
    expect(submit({ type: 0, chainId: undefined })).toThrow("only replay-protected (EIP-155) transactions allowed");
    expect(submit({ value: 10n ** 30n })).toThrow("insufficient funds for gas * price + value: balance 1000");
    const blob = { type: 3, maxFeePerBlobGas: 1n, blobVersionedHashes: [new Uint8Array(32).fill(1)] } as const;
    expect(submit(blob)).toThrow("missing sidecar in blob transaction");
    submit({})();
    expect(submit({})).toThrow("already known");
  });

  it.each([
    ["prague", 9],
    ["osaka", 6],
  ] as const)("under %s accepts transactions with at most %i blobs into its pool", async (fork, max) => {
    const options = { chainId: 7n, accounts, balance: 10n ** 20n, gasLimit: 30_000_000n, timestamp: 1_000n, fork };
    const node = new ChainNode(await openTestChain({ genesis: developmentGenesis(options) }));
    const add = (length: number) => {
      const blobVersionedHashes = Array.from({ length }, () => new Uint8Array(32).fill(1));
      node.add(transfer(alice!, 0, { type: 3, maxFeePerBlobGas: 1n, blobVersionedHashes }), 500);
    };
    expect(() => add(max + 1)).toThrow(`it has ${max + 1} blobs; 1 to ${max} are permitted`);
    add(max);
    expect(node.mine({ timestamp: 2_000n }).block.transactions).toHaveLength(1);
  });

  it("refuses to open a folder that has another genesis", async () => {
    const path = testFolder();
    await (await openChain({ dir: path, genesis })).close();
    const other = { ...genesis, timestamp: "0x1" };
    await expect(openChain({ dir: path, genesis: other })).rejects.toThrow("Use that chain's file, or another folder");
    await (await openChain({ dir: path, genesis })).close();
  });
});
