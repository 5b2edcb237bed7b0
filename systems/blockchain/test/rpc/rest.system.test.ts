/** Bitcoin Core's REST interface, and how indexes such as that of electrs read blocks by it. */
import { silentLogger } from "@coracle/pod";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openFilters } from "../../src/indexes/open-filters.ts";
import { decodeBlock, encodeHeader } from "../../src/primitives/block.ts";
import { ByteReader } from "../../src/primitives/bytes.ts";
import { hashText } from "../../src/primitives/hash.ts";
import { encodeTransaction, txid as idOf } from "../../src/primitives/transaction.ts";
import { createRest } from "../../src/rpc/rest/rest.ts";
import { outputOf, spend } from "../chain/support/node.ts";
import { openWholeNode } from "../support/whole-node.ts";
import { openRpc } from "./support/node.ts";

const shared = {};
beforeAll(async () => {
  const rpc = await openRpc();
  const { node, invoke } = rpc;
  const [coin] = await node.matureCoins(1);
  const tx = spend([coin], [{ value: 50e8 - 1000, owner: 1 }]);
  node.mempool.accept(tx);
  await node.mine(1);
  const filters = await openFilters(node.chain, node.dir, silentLogger);
  const { chain, mempool } = node;
  const rest = createRest({ chain, mempool, filters }, invoke);
  Object.assign(shared, { rpc, node, filters, rest, tx, txid: hashText(idOf(tx)), hash: hashText(chain.tip.hash) });
});
afterAll(async () => {
  await shared.filters.close();
  await shared.node[Symbol.asyncDispose]();
});

async function get(path, question = Buffer.alloc(0)) {
  const { status, type, body } = await shared.rest(`/rest/${path}`, question, new AbortController().signal);
  const isJson = type === "application/json";
  const bytes = typeof body === "string" ? Buffer.from(body) : Buffer.concat(body);
  return { status, bytes, body: isJson ? JSON.parse(bytes.toString()) : bytes.toString().trim() };
}

describe("the REST interface", () => {
  it("serves the blocks, headers, block parts and spent outputs that electrs reads", async () => {
    const { hash, node, tx } = shared;
    const { height } = node.chain.tip;
    expect((await get(`blockhashbyheight/${height}.bin`)).bytes).toEqual(node.chain.tip.hash);
    const { bytes } = await get(`block/${hash}.bin`);
    expect((await get(`headers/2000/${hash}.bin`)).bytes).toEqual(encodeHeader(decodeBlock(bytes).header));
    const genesis = (await get("blockhashbyheight/0.hex")).body;
    expect((await get(`headers/${genesis}.bin?count=2000`)).bytes).toHaveLength((height + 1) * 80);
    const last = encodeTransaction(tx);
    const offset = bytes.length - last.length;
    expect((await get(`blockpart/${hash}.bin?offset=${offset}&size=${last.length}`)).bytes).toEqual(last);
    const reader = new ByteReader((await get(`spenttxouts/${hash}.bin`)).bytes);
    const spent = Array.from({ length: reader.count() }, () =>
      Array.from({ length: reader.count() }, () => ({ value: reader.i64(), script: reader.varBytes() })),
    );
    reader.finish();
    expect(spent).toEqual([[], [{ value: 50e8, script: tx.outputs[0].script }]]);
    expect((await get(`spenttxouts/${genesis}.bin`)).bytes).toEqual(Buffer.of(1, 0));
  });

  it("returns the same data as JSON-RPC", async () => {
    const { hash, txid, rpc, filters, node } = shared;
    const same = async (path, ...call) => expect((await get(path)).body).toEqual(await rpc.call(...call));
    await same(`block/${hash}.json`, "getblock", hash, 3);
    await same(`block/notxdetails/${hash}.json`, "getblock", hash);
    await same(`tx/${txid}.json`, "getrawtransaction", txid, 1);
    await same(`tx/${txid}.hex`, "getrawtransaction", txid);
    await same("mempool/contents.json?verbose=false", "getrawmempool");
    await same(`deploymentinfo/${hash}.json`, "getdeploymentinfo", hash);
    await expect.poll(() => filters.caughtUp()).toBe(true);
    const [row] = await filters.rows([node.chain.tip]);
    expect((await get(`blockfilterheaders/basic/${hash}.json`)).body).toEqual([hashText(row.header)]);
    const [filter] = await filters.filters([node.chain.tip]);
    expect((await get(`blockfilter/basic/${hash}.hex`)).body).toBe(filter.toString("hex"));
  });

  it("reports which outputs are unspent, with and without the mempool", async () => {
    const { txid, tx, node } = shared;
    const { height } = node.chain.tip;
    const { body } = await get(`getutxos/${txid}-0/${txid}-9.json`);
    expect(body).toMatchObject({ chainHeight: height, bitmap: "10", utxos: [{ height }] });
    const child = spend([outputOf(tx, 0, 1)], [{ value: 49e8, owner: 1 }]);
    expect(node.mempool.accept(child).ok).toBe(true);
    const both = `${txid}-0/${hashText(idOf(child))}-0`;
    expect((await get(`getutxos/checkmempool/${both}.json`)).body.bitmap).toBe("01");
    expect((await get(`getutxos/${both}.json`)).body.bitmap).toBe("10");
    const { bytes } = await get("getutxos.bin", Buffer.concat([Buffer.of(0, 1), idOf(tx), Buffer.alloc(4)]));
    expect([bytes.readInt32LE(0), bytes[36], bytes[37], bytes[38]]).toEqual([height, 1, 1, 1]);
  });

  it.each([
    ["tx/abc.json", 400, "Invalid hash: abc"],
    [`tx/${"0".repeat(64)}.json`, 404, `${"0".repeat(64)} not found`],
    ["blockhashbyheight/-1.json", 400, "Invalid height: -1"],
    ["blockhashbyheight/1000000.json", 404, "Block height out of range"],
    [`headers/${"0".repeat(64)}.json?count=2001`, 400, /invalid or out of acceptable range \(1-2000\): 2001/],
    ["mempool/info.bin", 404, "output format not found (available: json)"],
    ["mempool/contents.json?%", 400, /^URI parsing failed/],
    ["getutxos.json", 400, "Error: empty request"],
    [
      `getutxos/${Array(16)
        .fill(`${"0".repeat(64)}-0`)
        .join("/")}.json`,
      400,
      /max outpoints exceeded/,
    ],
    ["wallets.json", 404, ""],
  ])("refuses %s", async (path, status, reason) => {
    const { status: got, body } = await get(path);
    expect([got, body]).toEqual([status, typeof reason === "string" ? reason : expect.stringMatching(reason)]);
  });

  it("refuses a blockpart range outside the block", async () => {
    for (const part of ["offset=0&size=0", "offset=0&size=9999999", "offset=9999999&size=1", "offset=-1&size=1"])
      expect((await get(`blockpart/${shared.hash}.bin?${part}`)).status).toBe(400);
  });
});

it("REST is served only with --rest, without authentication, and refuses large bodies", async () => {
  const statuses = [];
  for (const more of [[], ["--rest"]]) {
    const node = await openWholeNode(more);
    const ask = async (path, body?) => {
      const init = body && { method: "POST", body };
      statuses.push((await fetch(`http://127.0.0.1:${node.rpc.port}/rest/${path}`, init)).status);
    };
    await ask("chaininfo.json");
    await ask("getutxos.bin", Buffer.alloc(70_000));
  }
  expect(statuses).toEqual([404, 404, 200, 413]);
});
