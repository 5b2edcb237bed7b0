import { expect, it } from "vitest";
import { hashFromText } from "../../src/primitives/hash.ts";
import { decodeTransaction, encodeTransaction } from "../../src/primitives/transaction.ts";
import { openRpc } from "./support/rpc.ts";
import { elsewhere } from "./support/wallets.ts";

it("fundrawtransaction keeps the scripts and witnesses of the given inputs", async () => {
  const { call } = await openRpc();
  const [{ txid, vout }] = await call("listunspent");
  const prevout = { hash: hashFromText(txid), index: vout };
  const inputs = [{ prevout, sequence: 1, script: Buffer.of(0), witness: [Buffer.of(7)] }];
  const draft = encodeTransaction({ version: 2, inputs, outputs: [{ value: 1e8, script: elsewhere }], lockTime: 0 });
  const { hex } = await call("fundrawtransaction", draft.toString("hex"));
  const [{ script, witness }] = decodeTransaction(Buffer.from(hex, "hex")).inputs;
  expect([script, witness]).toEqual([inputs[0].script, inputs[0].witness]);
});
