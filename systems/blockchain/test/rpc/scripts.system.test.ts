/** How JSON-RPC shows scripts. The expected values are Bitcoin Core's (test/functional/rpc_decodescript.py). */
import { describe, expect, it } from "vitest";
import { regtest } from "../../src/consensus/params.ts";
import type { RpcContext } from "../../src/rpc/context.ts";
import { createInvoke } from "../../src/rpc/invoke.ts";
import { transactionMethods } from "../../src/rpc/methods/transactions.ts";
import { inputScriptText, scriptText } from "../../src/rpc/views/script.ts";

const invoke = createInvoke({ chain: { network: regtest } } as unknown as RpcContext, transactionMethods);
const decode = (hex: string): Promise<unknown> =>
  invoke("decodescript", [hex], { signal: new AbortController().signal, wallet: undefined });

const KEY = "03b0da749730dc9b4b1f4a14d6902877a92541f5368778853d9c4a0cb7802dcfb2";
const KEY_HASH = "5dd1d3a048119c27b28293056724d9522f26d945";
const UNCOMPRESSED =
  "04b0da749730dc9b4b1f4a14d6902877a92541f5368778853d9c4a0cb7802dcfb25e01fc8fde47c96c98a4f3a8123e33a38a50cf9025cc8c4494a518f991792bb7";
const SIGNATURE =
  "304502207fa7a6d1e0ee81132a269ad84e68d695483745cde8b541e3bf630749894e342a022100c1f7ab20e13e22fb95281a870f3dcf38d782e53023ee313d741ad0cfbc0c509001";

describe("decodescript", () => {
  it("shows P2WPKH as the segwit form of P2PK and P2PKH", async () => {
    const segwit = { asm: `0 ${KEY_HASH}`, hex: `0014${KEY_HASH}`, type: "witness_v0_keyhash" };
    expect(await decode(`21${KEY}ac`)).toMatchObject({ asm: `${KEY} OP_CHECKSIG`, type: "pubkey", segwit });
    expect(await decode(`76a914${KEY_HASH}88ac`)).toMatchObject({ type: "pubkeyhash", segwit });
  });

  it("shows P2WSH as the segwit form of other scripts, unless they have an uncompressed key", async () => {
    expect(await decode(`5121${KEY}51ae`)).toMatchObject({
      type: "multisig",
      desc: expect.stringMatching(`^multi\\(1,${KEY}\\)#`),
      segwit: { type: "witness_v0_scripthash", desc: expect.stringMatching(`^wsh\\(multi\\(1,${KEY}\\)\\)#`) },
    });
    const multisig = await decode(`5141${UNCOMPRESSED}51ae`);
    expect(multisig).toMatchObject({ type: "multisig", p2sh: expect.any(String) });
    expect(multisig).not.toHaveProperty("segwit");
    expect(await decode(`41${UNCOMPRESSED}ac`)).not.toHaveProperty("segwit");
  });

  it.each([
    ["6a00", { asm: "OP_RETURN 0", desc: "raw(6a00)#ncfmkl43", type: "nulldata" }],
    ["6aee", { asm: "OP_RETURN OP_UNKNOWN", desc: "raw(6aee)#vsyzgqdt", type: "nonstandard" }],
    ["ba", { asm: "OP_CHECKSIGADD", desc: "raw(ba)#yy0eg44l", type: "nonstandard" }],
    [
      "5102eeee",
      {
        asm: "1 -28398",
        address: "bcrt1pamhqk96edn",
        desc: "addr(bcrt1pamhqk96edn)#vkh8uj5a",
        type: "witness_unknown",
      },
    ],
    [
      `5120${"ee".repeat(32)}`,
      {
        asm: `1 ${"ee".repeat(32)}`,
        address: "bcrt1pamhwamhwamhwamhwamhwamhwamhwamhwamhwamhwamhwamhwamhqz6nvlh",
        desc: `rawtr(${"ee".repeat(32)})#jk7c6kys`,
        type: "witness_v1_taproot",
      },
    ],
    [
      `0020${"ee".repeat(32)}`,
      {
        asm: `0 ${"ee".repeat(32)}`,
        address: "bcrt1qamhwamhwamhwamhwamhwamhwamhwamhwamhwamhwamhwamhwamhqgdn98t",
        desc: "addr(bcrt1qamhwamhwamhwamhwamhwamhwamhwamhwamhwamhwamhwamhwamhqgdn98t)#afaecevx",
        type: "witness_v0_scripthash",
        p2sh: "2MwGk8mw1GBP6U9D5X8gTvgvXpuknmAK3fo",
      },
    ],
  ])("shows no unspendable P2SH or segwit form for %s", async (hex, expected) => {
    expect(await decode(hex)).toEqual(expected);
  });

  it("refuses non-hexadecimal input with Bitcoin Core's error code", async () => {
    await expect(decode("xyz")).rejects.toMatchObject({ rpcCode: -8 });
  });
});

it("asm shows a signature's sighash type in input scripts only", () => {
  const script = Buffer.from(`48${SIGNATURE}`, "hex");
  expect(inputScriptText(script)).toBe(`${SIGNATURE.slice(0, -2)}[ALL]`);
  expect(scriptText(script)).toBe(SIGNATURE);
  const anyone = Buffer.from(`48${SIGNATURE.slice(0, -2)}83`, "hex");
  expect(inputScriptText(anyone)).toBe(`${SIGNATURE.slice(0, -2)}[SINGLE|ANYONECANPAY]`);
});

describe("decoderawtransaction", () => {
  const outputs = (count: number): string => `0${count}${`00e1f50500000000160014${KEY_HASH}`.repeat(count)}`;
  const read = (hex: string, isWitness?: boolean): Promise<unknown> =>
    invoke("decoderawtransaction", [hex, isWitness], { signal: new AbortController().signal, wallet: undefined });

  it.each([1, 2])("decodes a transaction with no inputs and %i outputs", async (count) => {
    const draft = `0200000000${outputs(count)}00000000`;
    const { vin, vout } = JSON.parse(JSON.stringify(await read(draft)));
    expect({ vin, vout }).toMatchObject({ vin: [], vout: Array(count).fill({ value: 1 }) });
    expect(await read(draft, false)).toMatchObject({ vin: [] });
    await expect(read(draft, true)).rejects.toThrow("TX decode failed");
  });
});
