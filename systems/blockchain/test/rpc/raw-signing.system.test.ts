import { describe, expect, it } from "vitest";
import { regtest } from "../../src/consensus/params.ts";
import { parseDescriptor } from "../../src/descriptors/descriptor.ts";
import { MATURITY } from "../chain/support/node.ts";
import { openRpc } from "./support/node.ts";

const KEYS = [
  "cUeKHd5orzT3mz8P9pxyREHfsWtVfgsfDjiZZBcjUBAaGk1BTj7N",
  "cVKpPfVKSJxKqVpE9awvXNWuLHCa5j5tiE7K6zbUSptFpTEtiFrA",
  "cVpF924EspNh8KjYsfhgY96mmxvT6DgdWiTYMtMjuM74hJaU5psW",
];
const PAYEE = "bcrt1qjqmxmkpmxt80xz4y3746zgt0q3u3ferr34acd5";

/** Mines a coin to each descriptor. Returns transactions that spend one each. */
async function coinsOf(rpc, descriptors) {
  const { call, node } = rpc;
  const coins = [];
  for (const text of descriptors) {
    const { scripts, redeemScript, witnessScript } = parseDescriptor(text, regtest).expand(0);
    await node.miner.generate(1, scripts[0]);
    const { tx } = await call("getblock", await call("getbestblockhash"));
    const prevout = { txid: tx[0], vout: 0, scriptPubKey: scripts[0].toString("hex"), amount: 50 };
    const inner = { redeemScript: redeemScript?.toString("hex"), witnessScript: witnessScript?.toString("hex") };
    const raw = await call("createrawtransaction", [{ txid: tx[0], vout: 0 }], { [PAYEE]: 49.999 });
    coins.push({ raw, prevout: JSON.parse(JSON.stringify({ ...prevout, ...inner })) });
  }
  await node.mine(MATURITY, 0);
  return coins;
}

const multisig = `multi(2,${KEYS.join()})`;

describe("signrawtransactionwithkey", { timeout: 60_000 }, () => {
  it("signs for every kind of output, and the mempool accepts the result", async () => {
    await using rpc = await openRpc();
    const [key] = KEYS;
    const descriptors = [
      ...[`pk(${key})`, `pkh(${key})`, `wpkh(${key})`, `sh(wpkh(${key}))`, `sh(pk(${key}))`, `wsh(pkh(${key}))`],
      ...[`sh(${multisig})`, `wsh(${multisig})`, `sh(wsh(${multisig}))`, `multi(1,${key})`, `rawtr(${key})`],
    ];
    for (const [index, { raw, prevout }] of (await coinsOf(rpc, descriptors)).entries()) {
      const signed = await rpc.call("signrawtransactionwithkey", raw, KEYS, [prevout]);
      expect([descriptors[index], signed]).toEqual([descriptors[index], { hex: expect.any(String), complete: true }]);
      expect(await rpc.call("testmempoolaccept", [signed.hex])).toMatchObject([{ allowed: true }]);
    }
  });

  it("adds to existing multisig signatures, and combinerawtransaction merges partial ones", async () => {
    await using rpc = await openRpc();
    const { call } = rpc;
    const sign = (raw, keys, prevout) => call("signrawtransactionwithkey", raw, keys, [prevout]);
    for (const { raw, prevout } of await coinsOf(rpc, [`sh(${multisig})`, `wsh(${multisig})`])) {
      const first = await sign(raw, [KEYS[2]], prevout);
      expect(first).toMatchObject({
        complete: false,
        errors: [
          { txid: prevout.txid, vout: 0, sequence: 0xfffffffd, error: expect.stringMatching("need more signatures") },
        ],
      });
      const second = await sign(first.hex, [KEYS[0]], prevout);
      expect(second.complete).toBe(true);
      const other = await sign(raw, [KEYS[0]], prevout);
      expect(await call("combinerawtransaction", [first.hex, other.hex])).toBe(second.hex);
    }
  });

  it("refuses missing or mismatching scripts with Bitcoin Core's messages", async () => {
    await using rpc = await openRpc();
    const [{ raw, prevout }] = await coinsOf(rpc, [`wsh(${multisig})`]);
    const sign = (changes, ...more) =>
      rpc.call("signrawtransactionwithkey", raw, KEYS, [{ ...prevout, ...changes }], ...more);
    await expect(sign({ witnessScript: undefined })).rejects.toThrow("Missing redeemScript/witnessScript");
    await expect(sign({ redeemScript: "6a" })).rejects.toThrow("redeemScript does not correspond to witnessScript");
    await expect(sign({ witnessScript: "6a" })).rejects.toThrow(
      "redeemScript/witnessScript does not match scriptPubKey",
    );
    await expect(sign({ scriptPubKey: "51" })).rejects.toThrow("Previous output scriptPubKey mismatch");
    await expect(sign({ vout: -1 })).rejects.toMatchObject({ rpcCode: -22 });
    await expect(sign({}, "all")).rejects.toMatchObject({
      rpcCode: -8,
      message: "all is not a valid sighash parameter.",
    });
    await expect(rpc.call("signrawtransactionwithkey", raw, ["x"])).rejects.toThrow("Invalid private key");
    const unknown = await rpc.call("createrawtransaction", [{ txid: "11".repeat(32), vout: 0 }], { [PAYEE]: 1 });
    expect(await rpc.call("signrawtransactionwithkey", unknown, KEYS)).toMatchObject({
      errors: [{ error: "Input not found or already spent" }],
    });
    const blind = [
      { txid: "11".repeat(32), vout: 0, scriptPubKey: prevout.scriptPubKey, witnessScript: prevout.witnessScript },
    ];
    await expect(rpc.call("signrawtransactionwithkey", unknown, KEYS, blind)).rejects.toMatchObject({ rpcCode: -3 });
  });
});
