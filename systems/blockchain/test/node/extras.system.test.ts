/** What a node offers to other programs when its settings say so: block filters and notifications. */
import { afterEach, describe, expect, it } from "vitest";
import { openWholeNode } from "../support/whole-node.ts";

const ADDRESS = "bcrt1qrp33g0q5c5txsp9arysrx4k6zdkfs4nce4xj0gdcccefvpysxf3qzf4jry";

interface Scanned {
  readonly relevant_blocks: readonly string[];
}

let node: Awaited<ReturnType<typeof openWholeNode>> | undefined;
afterEach(() => {
  node = undefined;
});

/** Opens a node, or restarts this test's node with other settings. */
async function open(env: Readonly<Record<string, string>>) {
  await node?.stop();
  node = await openWholeNode([], { dir: node?.dir, env });
  return node.call;
}

it("a node builds block filters for an existing chain, and advertises COMPACT_FILTERS", async () => {
  const before = await open({});
  const [hash] = await before<string[]>("generatetoaddress", 3, ADDRESS);
  expect(await before("getindexinfo")).toEqual({ txindex: { synced: true, best_block_height: 3 } });
  await expect(before("getblockfilter", hash)).rejects.toMatchObject({ rpcCode: -1 });

  const call = await open({ BLOCKFILTERINDEX: "basic", PEERBLOCKFILTERS: "1" });
  const name = "basic block filter index";
  await expect.poll(() => call("getindexinfo", name)).toEqual({ [name]: { synced: true, best_block_height: 3 } });
  // Bitcoin Core's answer for the first block of regtest.
  expect(await call("getblockfilter", await call("getblockhash", 0))).toEqual({
    filter: "014756c0",
    header: "485e301e4509d7f0d954bf5b529f3ecef68c5191fd0e635f775c1d0266dc5a2b",
  });
  expect(await call("getblockfilter", hash)).toHaveProperty("filter");
  expect(await call("getnetworkinfo")).toMatchObject({
    localservicesnames: expect.arrayContaining(["COMPACT_FILTERS"]),
  });
  await expect(call("getblockfilter", hash, "extended")).rejects.toMatchObject({ rpcCode: -5 });
  await expect(call("getblockfilter", "00".repeat(32))).rejects.toMatchObject({ rpcCode: -5 });
});

describe("scanblocks", () => {
  it("finds the blocks that match descriptors, and drops false positives on request", async () => {
    const call = await open({ BLOCKFILTERINDEX: "1" });
    const [first, , third] = await call<string[]>("generatetoaddress", 3, ADDRESS);
    const scan = async (...params: unknown[]) =>
      (await call<Scanned>("scanblocks", "start", ...params)).relevant_blocks;
    expect(await call("scanblocks", "start", [`addr(${ADDRESS})`], 2)).toEqual({
      from_height: 2,
      to_height: 3,
      relevant_blocks: [expect.any(String), third],
      completed: true,
    });
    expect(await scan([{ desc: `addr(${ADDRESS})` }], 0, 1, "basic", { filter_false_positives: true })).toEqual([
      first,
    ]);
    // Bitcoin Core's test uses this script: in the filter of regtest's first block, it looks like the output there.
    const lookalike = ["raw(001400000000000000000000000000000000000cadcb)"];
    const genesis = await call("getblockhash", 0);
    expect(await scan(lookalike)).toEqual([genesis]);
    expect(await scan(lookalike, 0, 3, "basic", { filter_false_positives: true })).toEqual([]);
  });

  it("refuses invalid arguments with Bitcoin Core's error codes", async () => {
    const call = await open({ BLOCKFILTERINDEX: "1" });
    const object = [`addr(${ADDRESS})`];
    const refusals = [
      [-1, "start", object, 1],
      [-1, "start", object, 0, 1],
      [-5, "start", object, 0, 0, "extended"],
      [-5, "start", ["addr(nobody)"]],
      [-8, "foobar"],
    ] as const;
    for (const [rpcCode, ...params] of refusals)
      await expect(call("scanblocks", ...params), String(params)).rejects.toMatchObject({ rpcCode });
    expect([await call("scanblocks", "status"), await call("scanblocks", "abort")]).toEqual([null, false]);
    await expect((await open({}))("scanblocks", "start", object)).rejects.toMatchObject({ rpcCode: -1 });
  });
});

it("a node refuses to start with PEERBLOCKFILTERS but no filter index", async () => {
  await expect(open({ PEERBLOCKFILTERS: "1" })).rejects.toMatchObject({ code: "bad-config" });
});

it("getzmqnotifications lists the active publishers, and omits an invalid address", async () => {
  const call = await open({ ZMQPUBRAWBLOCK: "tcp://127.0.0.1:*,nonsense", ZMQPUBRAWBLOCKHWM: "7" });
  const address = expect.stringMatching(/^tcp:\/\/127\.0\.0\.1:\d+$/);
  expect(await call("getzmqnotifications")).toEqual([{ type: "pubrawblock", address, hwm: 7 }]);
  expect(await call("getrawmempool", false, true)).toEqual({ txids: [], mempool_sequence: 1 });
  await expect(call("getrawmempool", true, true)).rejects.toMatchObject({ rpcCode: -8 });
});
