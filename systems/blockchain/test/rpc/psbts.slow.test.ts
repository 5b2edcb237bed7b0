/** PSBTs with errors, and their analysis, are from Bitcoin Core's tests (test/functional/rpc_psbt.py). */
import { describe, expect, it } from "vitest";
import { regtest } from "../../src/consensus/params.ts";
import { parseDescriptor } from "../../src/descriptors/descriptor.ts";
import { MATURITY } from "../chain/support/node.ts";
import { TPRV, TPUB } from "../support/keys.ts";
import { openRpc } from "./support/node.ts";

const OTHER = "cVpF924EspNh8KjYsfhgY96mmxvT6DgdWiTYMtMjuM74hJaU5psW";
const PAYEE = "bcrt1qjqmxmkpmxt80xz4y3746zgt0q3u3ferr34acd5";

/** Mines a coin to a descriptor. Returns a PSBT that spends it. */
async function coinOf(rpc, descriptor) {
  const { call, node } = rpc;
  await node.miner.generate(1, parseDescriptor(descriptor, regtest).expand(3).scripts[0]);
  const { tx } = await call("getblock", await call("getbestblockhash"));
  return call("createpsbt", [{ txid: tx[0], vout: 0 }], { [PAYEE]: 49.999 });
}

describe("PSBTs", { timeout: 60_000 }, () => {
  it("are updated, signed and finalized with descriptors alone", async () => {
    await using rpc = await openRpc();
    const { call, node } = rpc;
    const kinds = [
      ...[
        "pkh(KEY/*)",
        "wpkh(KEY/*)",
        "sh(wpkh(KEY/*))",
        "sh(multi(1,KEY/1/*,KEY/2/*))",
        "wsh(sortedmulti(2,KEY/1/*,KEY/2/*))",
        "wsh(or_d(pk(KEY/1/*),and_v(v:pkh(KEY/2/*),older(9))))",
      ],
      ...[
        "tr(KEY/*)",
        `tr(${"50929b74c1a04954b78b4b6035e97a5e078a5a0f28ec96d547bfee9ace803ac0"},{pk(KEY/*),multi_a(2,KEY/1/*,KEY/2/*)})`,
        `tr(${"50929b74c1a04954b78b4b6035e97a5e078a5a0f28ec96d547bfee9ace803ac0"},thresh(2,pkh(KEY/1/*),s:pk(KEY/2/*),a:multi_a(1,KEY/3/*)))`,
      ],
    ];
    for (const kind of kinds) {
      const [open, secret] = [kind.replaceAll("KEY", TPUB), kind.replaceAll("KEY", TPRV)];
      const psbt = await coinOf(rpc, open);
      expect(await call("analyzepsbt", psbt)).toMatchObject({ next: "updater", inputs: [{ has_utxo: false }] });
      const updated = await call("utxoupdatepsbt", psbt, [{ desc: open, range: 5 }]);
      const analysis = await call("analyzepsbt", updated);
      expect([kind, analysis]).toMatchObject([kind, { fee: 0.001, inputs: [{ has_utxo: true, is_final: false }] }]);
      if (!kind.startsWith("tr")) {
        expect(analysis.next).toBe("signer");
        const { inputs } = await call("decodepsbt", updated);
        expect(inputs[0].bip32_derivs[0]).toMatchObject({
          master_fingerprint: "0c5f9a1e",
          path: expect.stringMatching(/\/3$/),
        });
      }
      const signed = await call("descriptorprocesspsbt", updated, [{ desc: secret, range: 5 }], "ALL", true, false);
      expect(signed.complete).toBe(false);
      expect(await call("analyzepsbt", signed.psbt)).toMatchObject({ next: "finalizer" });
      const final = await call("descriptorprocesspsbt", psbt, [{ desc: secret, range: 5 }]);
      expect([kind, final.complete]).toEqual([kind, true]);
      expect([kind, await call("finalizepsbt", signed.psbt)]).toMatchObject([kind, { complete: true }]);
      expect(await call("analyzepsbt", final.psbt)).toMatchObject({ next: "extractor", inputs: [{ is_final: true }] });
      await node.mine(MATURITY, 0);
      expect(await call("testmempoolaccept", [final.hex])).toMatchObject([{ allowed: true }]);
    }
  });

  it("are analysed by analyzepsbt for missing keys, scripts and signatures", async () => {
    await using rpc = await openRpc();
    const { call } = rpc;
    const hash = /^[0-9a-f]{40}$/;
    const lacks = async (descriptor) => {
      const psbt = await call("utxoupdatepsbt", await coinOf(rpc, descriptor));
      return (await call("analyzepsbt", psbt)).inputs[0].missing;
    };
    expect(await lacks(`wpkh(${OTHER})`)).toEqual({ pubkeys: [expect.stringMatching(hash)] });
    expect(await lacks(`sh(pk(${OTHER}))`)).toEqual({ redeemscript: expect.stringMatching(hash) });
    expect(await lacks(`wsh(pk(${OTHER}))`)).toEqual({ witnessscript: expect.stringMatching(/^[0-9a-f]{64}$/) });
    expect(await lacks(`pk(${OTHER})`)).toEqual({ signatures: [expect.stringMatching(hash)] });
  });

  it.each([
    [
      "cHNidP8BAHECAAAAAfA00BFgAm6tp86RowwH6BMImQNL5zXUcTT97XoLGz0BAAAAAAD/////AgD5ApUAAAAAFgAUKNw0x8HRctAgmvoevm4u1SbN7XL87QKVAAAAABYAFPck4gF7iL4NL4wtfRAKgQbghiTUAAAAAAABAR8AgIFq49AHABYAFJUDtxf2PHo641HEOBOAIvFMNTr2AAAA",
      "Input 0 has invalid value",
    ],
    [
      "cHNidP8BAHECAAAAAfA00BFgAm6tp86RowwH6BMImQNL5zXUcTT97XoLGz0BAAAAAAD/////AgCAgWrj0AcAFgAUKNw0x8HRctAgmvoevm4u1SbN7XL87QKVAAAAABYAFPck4gF7iL4NL4wtfRAKgQbghiTUAAAAAAABAR8A8gUqAQAAABYAFJUDtxf2PHo641HEOBOAIvFMNTr2AAAA",
      "Output amount invalid",
    ],
    [
      "cHNidP8BAJoCAAAAAkvEW8NnDtdNtDpsmze+Ht2LH35IJcKv00jKAlUs21RrAwAAAAD/////S8Rbw2cO1020OmybN74e3Ysffkglwq/TSMoCVSzbVGsBAAAAAP7///8CwLYClQAAAAAWABSNJKzjaUb3uOxixsvh1GGE3fW7zQD5ApUAAAAAFgAUKNw0x8HRctAgmvoevm4u1SbN7XIAAAAAAAEAnQIAAAACczMa321tVHuN4GKWKRncycI22aX3uXgwSFUKM2orjRsBAAAAAP7///9zMxrfbW1Ue43gYpYpGdzJwjbZpfe5eDBIVQozaiuNGwAAAAAA/v///wIA+QKVAAAAABl2qRT9zXUVA8Ls5iVqynLHe5/vSe1XyYisQM0ClQAAAAAWABRmWQUcjSjghQ8/uH4Bn/zkakwLtAAAAAAAAQEfQM0ClQAAAAAWABRmWQUcjSjghQ8/uH4Bn/zkakwLtAAAAA==",
      "Input 0 specifies invalid prevout",
    ],
  ])("that are invalid make analyzepsbt report an error, with `next` set to `creator` (case %#)", async (psbt, why) => {
    await using rpc = await openRpc();
    expect(await rpc.call("analyzepsbt", psbt)).toEqual({ next: "creator", error: `PSBT is not valid. ${why}` });
  });

  it("are joined by joinpsbts, and made from raw transactions by converttopsbt", async () => {
    await using rpc = await openRpc();
    const { call } = rpc;
    const inputs = [1, 2, 3].map((n) => ({ txid: `${n}${n}`.repeat(32), vout: n }));
    const psbts = await Promise.all(inputs.map((input, n) => call("createpsbt", [input], { [PAYEE]: n + 1 }, 10 - n)));
    const { tx } = await call("decodepsbt", await call("joinpsbts", psbts));
    expect(tx).toMatchObject({ locktime: 8, version: 2 });
    expect(tx.vin.map(({ vout }) => vout).sort()).toEqual([1, 2, 3]);
    expect(tx.vout.map(({ value }) => value).sort()).toEqual([1, 2, 3]);
    await expect(call("joinpsbts", [psbts[0]])).rejects.toMatchObject({ rpcCode: -8 });
    await expect(call("joinpsbts", Array(101).fill(psbts[0]))).rejects.toThrow("At most 100 PSBTs");
    await expect(call("joinpsbts", [psbts[0], psbts[0]])).rejects.toThrow("exists in multiple PSBTs");
    const raw = await call("createrawtransaction", [inputs[0]], { [PAYEE]: 1 }, 10);
    expect(await call("converttopsbt", raw)).toBe(psbts[0]);
    const signed = raw.replace("00000000fdffffff", "0000000151fdffffff");
    await expect(call("converttopsbt", signed)).rejects.toMatchObject({ rpcCode: -22 });
    expect(await call("converttopsbt", signed, true)).toBe(psbts[0]);
  });

  it.each([
    [
      "cHNidP8BAIkCAAAAAapfm08b0MipBvW9thL06f8rMbeazW7TIa0W9plHj4WoAAAAAAD9////AoCWmAAAAAAAIlEgC+blBlIP1iijRWxqjw1u9H02sqr7y8fno6/LdnvGqPl895x2AAAAACJRIM5wyjSexMbADl4K+AI1/68zyaDlE7guKvrEDUAjwqU1AAAAAAABASsAlDV3AAAAACJRIDfCpO/CIAqc0JKgBhsCfaPGdyroYtmH+4gQK/Mnn72UIRZGOixxmh9h2gqDIecYHcQHRa8w+Sokc//iDiqXz7uMGRkAHzYIzlYAAIABAACAAAAAgAAAAABhAAAAARcgRjoscZofYdoKgyHnGB3EB0WvMPkqJHP/4g4ql8+7jBkAAQUg1YCB33LpmkGemw3ncz7fcnjhL/bBG/PjH8vpgr2L3cUBBgAhB9WAgd9y6ZpBnpsN53M+33J44S/2wRvz4x/L6YK9i93FGQAfNgjOVgAAgAEAAIAAAACAAAAAAGIAAAAAAQUg9jMNus8cd+GAosBk9wn+pNP9wn7A+jy2Vq0cy+siJ8wBBgAhB/YzDbrPHHfhgKLAZPcJ/qTT/cJ+wPo8tlatHMvrIifMGQAfNgjOVgAAgAEAAIAAAACAAQAAAFEBAAAA",
      "TX decode failed Output Taproot tree must not be empty",
    ],
    [
      "cHNidP8BAKOro2MDAwMDA5ggCAAA////CQAtAAD+///1AAAAAAAAAAAAAAAQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAJAAAAAAAAAAAAAAAAAAAAAAAAAD+///1Zm9ybmV3nWx1Y2vmelLmegAAAAAAAAAAAAAAAAAAAAMKAwMDAwMDAwMDAwMACvMBA3FkAAAAAAAAAAAABAAlAAAAAAAAACEWDQ0zDQ0NDQ0NDQ0NCwEAAH9/f39/fwMAAABNo6P///kAAA==",
      "TX decode failed Input Taproot BIP32 keypath has an invalid length",
    ],
  ])("that are malformed are refused with Bitcoin Core's messages: %#", async (psbt, message) => {
    await using rpc = await openRpc();
    await expect(rpc.call("decodepsbt", psbt)).rejects.toMatchObject({ rpcCode: -22, message });
  });
});

it("decodepsbt shows the whole key of a proprietary field", async () => {
  await using rpc = await openRpc();
  const key = "fc01aa07bb";
  const psbt = Buffer.from(`70736274ff01000a0200000000000000000005${key}01cc00`, "hex");
  const { proprietary } = await rpc.call("decodepsbt", psbt.toString("base64"));
  expect(proprietary).toEqual([{ identifier: "aa", subtype: 7, key, value: "cc" }]);
});
