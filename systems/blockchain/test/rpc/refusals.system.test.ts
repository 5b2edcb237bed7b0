/** The codes and words are those of Bitcoin Core 27. */
import { expect, it } from "vitest";
import { openWholeNode } from "../support/whole-node.ts";

const none = "00".repeat(32);
const raw = `0200000001${"11".repeat(32)}0000000000fdffffff01a086010000000000160014${"22".repeat(20)}00000000`;

it("JSON-RPC refuses invalid calls with Bitcoin Core's codes and messages", { timeout: 60_000 }, async () => {
  const node = await openWholeNode();
  const { call } = node;
  await call("generatetodescriptor", 1, "raw(51)");
  const { tx } = await call("getblock", await call("getbestblockhash"));
  const mined = await call("getrawtransaction", tx[0]);
  const { hex: block } = await call("generateblock", "raw(51)", [], false);
  expect(await call("getblocktemplate", { mode: "proposal", data: block })).toBeNull();
  const refusals: [string, unknown[], number, string][] = [
    ["getblockhash", [-1], -8, "Block height out of range"],
    ["getblockhash", [2], -8, "Block height out of range"],
    ["getblock", [none], -5, "Block not found"],
    ["gettxout", [none, -1], -1, "JSON integer out of range"],
    ["estimatesmartfee", [0], -8, "Invalid conf_target, must be between 1 and 1008"],
    ["sendrawtransaction", [mined], -27, "Transaction already in block chain"],
    ["sendrawtransaction", [mined, 1], -8, "Fee rates larger than or equal to 1BTC/kvB are not accepted"],
    ["sendrawtransaction", [raw], -25, "bad-txns-inputs-missingorspent"],
    ["generateblock", ["raw(51)", [`${raw}zz`]], -22, "Transaction decode failed"],
    ["getblocktemplate", [{ mode: "proposal", data: `${block}0` }], -22, "Block decode failed"],
    ["combinepsbt", [[]], -8, "Parameter 'txs' cannot be empty"],
    ["decodepsbt", ["x"], -22, "TX decode failed invalid base64"],
    ["estimaterawfee", [1009], -8, "Invalid conf_target, must be between 1 and 1008"],
    ["estimaterawfee", [2, 1.5], -8, "Invalid threshold"],
    ["sendmsgtopeer", [0, "thirteenchars", ""], -8, "Error: msg_type too long, max length is 12"],
    ["sendmsgtopeer", [0, "ping", "0"], -8, "Error parsing input for msg"],
    ["sendmsgtopeer", [0, "ping", ""], -1, "Error: Could not send message to peer"],
    ["addnode", ["127.0.0.1:1", "remove"], -24, "Error: Node could not be removed. It has not been added previously."],
    ["disconnectnode", ["127.0.0.1:1"], -29, "Node not found in connected nodes"],
    [
      "setban",
      ["10.0.0.1", "remove"],
      -30,
      "Error: Unban failed. Requested address/subnet was not previously manually banned.",
    ],
    [
      "prioritisetransaction",
      [none, 1, 1],
      -8,
      "Priority is no longer supported, dummy argument to prioritisetransaction must be 0.",
    ],
  ];
  for (const [method, params, rpcCode, message] of refusals)
    await expect(call(method, ...params), `${method} ${params}`).rejects.toMatchObject({
      rpcCode,
      message: expect.stringContaining(message),
    });
});

it("getnetworkinfo reports Bitcoin Core's version 27 and Coracle's user agent", async () => {
  const node = await openWholeNode();
  const info = await node.call("getnetworkinfo");
  expect(info).toMatchObject({ version: 270000, subversion: expect.stringMatching(/^\/Coracle:[\d.]+\/$/) });
});

it("a ban by setban expires according to setmocktime", async () => {
  const node = await openWholeNode();
  const { call } = node;
  const now = 1_900_000_000;
  await call("setmocktime", now);
  await call("setban", "10.0.0.0/8", "add", 100);
  await call("setmocktime", now + 40);
  expect(await call("listbanned")).toMatchObject([{ address: "10.0.0.0/8", ban_created: now, time_remaining: 60 }]);
  await call("setmocktime", now + 101);
  expect(await call("listbanned")).toEqual([]);
});
