import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { decodeBlock } from "../../src/block/block.ts";
import { fromHex, toHex, toQuantity } from "../../src/bytes/hex.ts";
import { toInteger } from "../../src/bytes/integers.ts";
import type { Chain } from "../../src/chain/chain.ts";
import { openCopy } from "../../src/chain/copy.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { openChain } from "../../src/chain/open.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { openContext } from "../../src/rpc/context.ts";
import { resolveLimits } from "../../src/rpc/limits.ts";
import { callMethod } from "../../src/rpc/methods/methods.ts";
import { accounts, folder, genesis, mineTransfers, transfer } from "./support.ts";

const { path, remove } = folder();
let retained = 1_000n;
const dir = join(path, "pruned");
const chain = await openChain({ dir, genesis, isTemporary: true, keepFrom: (head) => head - retained + 1n });
afterAll(() => chain.close().then(remove));

const mineEmpty = (count: number) => {
  const node = new ChainNode(chain);
  for (let left = count; left > 0; left--) node.mine({ timestamp: chain.head.timestamp + 1n });
};
const [paid] = decodeBlock(mineTransfers(chain, 1)[0]!).transactions;
const firstHash = toHex(chain.headHash);
mineEmpty(289);
retained = 10n;
mineEmpty(1);
const oldestAfterOne = chain.reader.header(chain.reader.heads().oldest!)?.number;
mineEmpty(9);

async function ask({ reader }: Chain, method: string, ...params: unknown[]) {
  const pool = { transaction: async () => undefined };
  const backend = { chain: reader, machine: { precompiles }, pool, subscribe: () => () => undefined };
  return callMethod(openContext(backend as never, resolveLimits()), undefined, method, params);
}

it("a chain that begins to prune deletes a few blocks with each new one", () => {
  expect(oldestAfterOne).toBe(33n);
});

it("pruning keeps the newest blocks, the 256 headers before them, and the genesis block", () => {
  const { reader } = chain;
  const parts = (height: bigint) => {
    const hash = reader.hashAt(height);
    return [hash && reader.header(hash), hash && reader.block(hash), hash && reader.receipts(hash)].map(Boolean);
  };
  expect([0n, 34n, 35n, 290n, 291n].map(parts)).toEqual([
    [true, true, true],
    [false, false, false],
    [true, false, false],
    [true, false, false],
    [true, true, true],
  ]);
  expect([reader.position(paid!.hash), reader.header(fromHex(firstHash))]).toEqual([undefined, undefined]);
});

it.each([
  ["eth_getBlockByNumber", "0x1", false],
  ["eth_getBlockByNumber", toQuantity(290), false],
  ["eth_getBlockReceipts", toQuantity(290)],
  ["eth_getLogs", { fromBlock: toQuantity(290) }],
  ["eth_getLogs", { blockHash: toHex(chain.reader.hashAt(290n)!) }],
  ["eth_feeHistory", "0x1", toQuantity(290)],
  ["debug_traceBlockByNumber", toQuantity(290)],
])("%s says that its block was pruned", async (method, ...params) => {
  await expect(ask(chain, method, ...params)).rejects.toMatchObject({
    code: 4444,
    message: "pruned history unavailable",
  });
});

it("clients are told the oldest block that is not pruned", async () => {
  const oldestBlock = toQuantity(291);
  expect(await ask(chain, "eth_getBlockByNumber", "earliest")).toMatchObject({ number: oldestBlock });
  expect(await ask(chain, "eth_feeHistory", "0x64", "latest", [50])).toMatchObject({ oldestBlock });
  expect(await ask(chain, "eth_capabilities")).toMatchObject({ blocks: { oldestBlock } });
});

it("a copy of a pruned chain executes a block that reads BLOCKHASH 256 blocks back", async () => {
  const copy = openCopy(dir);
  const other = await openChain({ dir: join(path, "other"), genesis, isTemporary: true });
  await other.restore(
    (async function* () {
      yield* copy.items({ blocks: 256 });
    })(),
  );
  await copy.close();
  const node = new ChainNode(chain);
  // Stores BLOCKHASH(NUMBER - 256).
  node.submit(
    transfer(accounts[1]!, 0, { to: undefined, data: fromHex("0x6101004303405f55"), gasLimit: 200_000n }).encoded,
  );
  const wanted = chain.reader.hashAt(45n)!;
  const { block, changed } = node.build({ timestamp: chain.head.timestamp + 1n });
  other.import(block);
  expect(changed.flatMap((address) => other.state.storage(address, new Uint8Array(32)) ?? []).map(toInteger)).toContain(
    toInteger(wanted),
  );
  await expect(ask(other, "eth_getBlockByNumber", toQuantity(290))).rejects.toMatchObject({ code: 4444 });
  await other.close();
});
