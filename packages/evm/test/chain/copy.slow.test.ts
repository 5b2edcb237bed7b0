import { createReadStream, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as timerTurn } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import type { Chain } from "../../src/chain/chain.ts";
import { openCopy } from "../../src/chain/copy.ts";
import { writeCopy } from "../../src/chain/copy-file.ts";
import { openChain } from "../../src/chain/open.ts";
import { blockId, requireHeader } from "../../src/rpc/block-id.ts";
import { searchLogs } from "../../src/rpc/events/search.ts";
import { accounts, folder, genesis, mineTransfers } from "./support.ts";

const BLOCKS = 70;
const home = folder();
let place: ReturnType<typeof folder>;
const open = new Set<Chain>();
let source: Chain;
beforeAll(async () => {
  source = await openChain({ dir: home.path, genesis });
  mineTransfers(source, BLOCKS);
});
afterAll(async () => {
  await source.close();
  home.remove();
});
beforeEach(() => {
  place = folder();
});
afterEach(async () => {
  await Promise.all([...open].map((chain) => chain.close()));
  open.clear();
  place.remove();
});

async function chainAt(name: string, options = {}): Promise<Chain> {
  const chain = await openChain({ dir: join(place.path, name), genesis, ...options });
  open.add(chain);
  return chain;
}

async function close(chain: Chain): Promise<void> {
  open.delete(chain);
  await chain.close();
}

/** Splits the data at other places, as a network does. */
async function* pieces(items: Iterable<Uint8Array>, size = 5000) {
  const bytes = Buffer.concat([...items]);
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

const itemsOf = (): readonly Uint8Array[] => [...openCopy(home.path).items()];
const expectSame = (chain: Chain) => {
  expect(toHex(chain.headHash)).toBe(toHex(source.headHash));
  for (const { address } of accounts) expect(chain.state.account(address)).toEqual(source.state.account(address));
};

it("a chain restored from a copy has all blocks, receipts and transactions, and continues", async () => {
  const chain = await chainAt("copy");
  await chain.restore(pieces(itemsOf()));
  expectSame(chain);
  const { hash } = chain.reader.block(chain.reader.hashAt(1n)!)!.transactions[0]!;
  const position = chain.reader.position(hash)!;
  expect(chain.reader.receipts(position.block)).toEqual(source.reader.receipts(position.block));
  const [next] = mineTransfers(source, 1);
  expect(next).toEqual(mineTransfers(chain, 1)[0]);
  await close(chain);
  expectSame(await chainAt("copy"));
});

it("a copy that releases the state has the same bytes, and its file stops growing while the blocks are read", async () => {
  const growthWith = async (releasesState: boolean) => {
    const chain = await chainAt(`releases-${releasesState}`, { isTemporary: true, history: 4 });
    const dir = join(place.path, `releases-${releasesState}`);
    mineTransfers(chain, BLOCKS);
    await chain.flush();
    const copy = openCopy(dir);
    const expected = Buffer.concat([...copy.items()]);
    const items = copy.items({ releasesState });
    const first = Array.from({ length: BLOCKS - 10 }, () => items.next().value);
    const sizeBytes = () => statSync(join(dir, "state/data.mdb")).blocks * 512;
    const before = sizeBytes();
    for (let block = 0; block < 100; block++) {
      // lmdb ends its read transactions by a timer.
      await timerTurn(1);
      mineTransfers(chain, 1);
      await chain.flush();
    }
    expect(Buffer.concat([...first, ...items]).equals(expected)).toBe(true);
    await copy.close();
    return sizeBytes() - before;
  };
  const [released, held] = [await growthWith(true), await growthWith(false)];
  expect(released).toBeLessThan(held / 4);
});

it("a worker thread copies the newest blocks and the state while the chain grows", async () => {
  const file = join(place.path, "file");
  const writing = writeCopy({ dir: home.path, file, blocks: 3 });
  mineTransfers(source, 1);
  const { number, hash } = await writing;
  const chain = await chainAt("copy");
  await chain.restore(createReadStream(file), hash);
  expect(chain.head.number).toBe(number);
  // The copy can also execute the next blocks.
  for (let height = number + 1n; height <= source.head.number; height++)
    chain.import(source.reader.block(source.reader.hashAt(height)!)!);
  mineTransfers(chain, 1);
  expect(chain.head.number).toBe(source.head.number + 1n);

  const reader = chain.reader;
  const limits = { logsCap: 10, blockRangeCap: 1000, evmTimeoutMs: 0 };
  const pruned = { code: 4444, message: "pruned history unavailable" };
  expect(() => requireHeader(reader, { number: 5n })).toThrow(expect.objectContaining(pruned));
  const query = { addresses: [], topics: [], blockHash: undefined, toBlock: undefined };
  await expect(searchLogs(reader, { ...query, fromBlock: { number: 0n } }, limits)).rejects.toMatchObject(pruned);
  expect(await searchLogs(reader, { ...query, fromBlock: { tag: "earliest" } }, limits)).toEqual([]);
  expect(requireHeader(reader, blockId.read("earliest")).value.number).toBe(number - 2n);
});

it("a copy on a worker thread that is aborted leaves no file", async () => {
  const writing = writeCopy({ dir: home.path, file: join(place.path, "file") }, AbortSignal.abort());
  await expect(writing).rejects.toMatchObject({ code: "disk", message: expect.stringContaining("aborted") });
  expect(readdirSync(place.path)).toEqual([]);
});

describe("an invalid copy of a chain", () => {
  const flip = (items: readonly Uint8Array[], at: number, byte = -3): readonly Uint8Array[] =>
    items.map((item, n) => (n === at ? item.with(byte, (item.at(byte) as number) ^ 1) : item));

  it.each([
    ["a changed block", () => flip(itemsOf(), 5), /its receiptsRoot is/],
    ["invalid RLP", () => flip(itemsOf(), itemsOf().length - 2), expect.objectContaining({ code: "malformed" })],
    // Byte 30 is in the hashed address of the first account.
    ["a changed state", () => flip(itemsOf(), itemsOf().length - 2, 30), /does not lead from the state's root/],
    ["no end marker", () => itemsOf().slice(0, -1), /not whole/],
    ["no state", () => itemsOf().slice(0, 20), /not whole/],
    ["no format header", () => itemsOf().slice(1), /does not begin like one/],
    ["a lost block", () => itemsOf().filter((_, n) => n !== 7), /must follow in this copy/],
  ])("is refused, and leaves an empty chain: %s", async (_, items, message) => {
    const chain = await chainAt("copy");
    mineTransfers(chain, 2);
    await expect(chain.restore(pieces(items()))).rejects.toThrow(message);
    await close(chain);
    const again = await chainAt("copy");
    expect([again.head.number, toHex(again.headHash)]).toEqual([0n, toHex(source.genesisHash)]);
    await again.restore(pieces(itemsOf()), source.headHash);
    expectSame(again);
  });

  it("is refused if its head or its genesis is not the expected one", async () => {
    const chain = await chainAt("copy");
    await expect(chain.restore(pieces(itemsOf()), source.genesisHash)).rejects.toThrow(/must follow in this copy/);
    const other = await chainAt("other", { genesis: { ...genesis, timestamp: "0x5" } });
    await expect(other.restore(pieces(itemsOf()))).rejects.toMatchObject({ code: "invalid-genesis" });
  });
});
