import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { decodeWif } from "../../src/address/wif.ts";
import { regtest } from "../../src/consensus/params.ts";
import { KeyStore } from "../../src/descriptors/key-store.ts";
import { hash160 } from "../../src/primitives/hash.ts";
import { encodeTransaction } from "../../src/primitives/transaction.ts";
import { combinePsbts } from "../../src/psbt/combine.ts";
import { globalField, inputField, outputField } from "../../src/psbt/fields.ts";
import { extractTransaction } from "../../src/psbt/finalize.ts";
import { createPsbt, decodePsbt, encodePsbt, formatPsbt, type Psbt, parsePsbt } from "../../src/psbt/psbt.ts";
import { sigHash } from "../../src/script/signature-encoding.ts";
import { publicKeyOf, signEcdsaWithoutGrinding } from "../../src/signing/ecdsa.ts";
import { finalizePsbt, signPsbt } from "../../src/signing/psbt.ts";
import { runToEnd } from "../../src/time-slices.ts";
import { WalletError } from "../../src/wallet-error.ts";

interface Vectors {
  readonly invalid: readonly string[];
  readonly valid: readonly string[];
}
const vectors: {
  readonly bip174: Vectors & {
    readonly notToBeSigned: readonly string[];
    readonly workflow: Readonly<Record<string, string>>;
  };
  readonly bip371: Vectors;
} = JSON.parse(readFileSync(join(import.meta.dirname, "vectors/psbt.json"), "utf8"));
const { workflow } = vectors.bip174;

/** Brings a PSBT's fields into our order, since other programs need not sort them within a map. */
const sameAs = (text: string) => formatPsbt(parsePsbt(text));

const storeOf = (...privateKeys: Buffer[]): KeyStore => {
  const store = new KeyStore();
  for (const privateKey of privateKeys) store.addPrivateKey(privateKey);
  return store;
};
const keysOf = (...wifs: string[]): KeyStore => storeOf(...wifs.map((wif) => decodeWif(wif, regtest).privateKey));
/** Claims to have the private key of every public key. */
class AnyKey extends KeyStore {
  override privateKey(): Buffer {
    return Buffer.alloc(32, 1);
  }
}
const all = { hashType: sigHash.all, finalize: false };

describe("parsing a PSBT", { timeout: 60_000 }, () => {
  it.each([...vectors.bip174.invalid, ...vectors.bip371.invalid].map((text, at) => [at, text] as const))(
    "refuses the invalid test vector %i of BIP 174 and BIP 371",
    (_, text) => {
      expect(() => parsePsbt(text)).toThrow(expect.objectContaining({ code: "bad-psbt" }));
    },
  );

  it.each([...vectors.bip174.valid, ...vectors.bip371.valid].map((text, at) => [at, text] as const))(
    "round-trips the valid test vector %i of BIP 174 and BIP 371",
    (_, text) => {
      const once = encodePsbt(parsePsbt(text));
      expect(encodePsbt(decodePsbt(once))).toEqual(once);
      expect(once).toHaveLength(Buffer.from(text, "base64").length);
    },
  );

  it("refuses unknown versions and invalid base64", () => {
    const version = Buffer.alloc(4);
    version.writeUInt32LE(2);
    const psbt = parsePsbt(workflow["created"]!);
    expect(() => decodePsbt(encodePsbt({ ...psbt, global: psbt.global.with(globalField.version, version) }))).toThrow(
      /version number 2/,
    );
    expect(() => parsePsbt("cHNi*")).toThrow(/base64/);
  });

  it.each<readonly [string, "inputs" | "outputs", number, string, string, boolean]>([
    ["a taproot tree without leaves", "outputs", outputField.tapTree, "", "", false],
    ["a taproot tree with a gap", "outputs", outputField.tapTree, "", "01c00151", false],
    ["a whole taproot tree", "outputs", outputField.tapTree, "", "01c0015102c0015102c00151", true],
    ["a SHA-256 preimage whose key is not a hash", "inputs", 0x0b, "00".repeat(20), "51", false],
    ["a SHA-256 preimage", "inputs", 0x0b, "00".repeat(32), "51", true],
  ])("accepts or refuses %s, as expected", (_, part, type, key, value, isValid) => {
    const psbt = parsePsbt(workflow["created"]!);
    const [first, ...rest] = psbt[part];
    const changed = [first!.with(type, Buffer.from(value, "hex"), Buffer.from(key, "hex")), ...rest];
    const bytes = encodePsbt({ ...psbt, [part]: changed });
    if (isValid) expect(encodePsbt(decodePsbt(bytes))).toEqual(bytes);
    else expect(() => decodePsbt(bytes)).toThrow(expect.objectContaining({ code: "bad-psbt" }));
  });

  it("with corrupted bytes throws only WalletError", () => {
    const original = Buffer.from(workflow["combined"]!, "base64");
    let state = 12345;
    const random = (n: number): number => {
      state = (Math.imul(state, 1103515245) + 12345) >>> 0;
      return Math.floor((state / 2 ** 32) * n);
    };
    for (let round = 0; round < 1500; round++) {
      const bytes = Buffer.from(original.subarray(0, random(4) === 0 ? random(original.length) : original.length));
      for (let flips = 1 + random(4); flips > 0 && bytes.length > 0; flips--) bytes[random(bytes.length)] = random(256);
      try {
        const psbt = decodePsbt(bytes);
        expect(encodePsbt(decodePsbt(encodePsbt(psbt)))).toEqual(encodePsbt(psbt));
        runToEnd(finalizePsbt(runToEnd(signPsbt(psbt, new AnyKey(), all))));
      } catch (error) {
        expect(error).toBeInstanceOf(WalletError);
      }
    }
  });
});

describe("the example PSBT of BIP 174", () => {
  const updated = parsePsbt(workflow["typed"]!);

  it("is created byte for byte as in the BIP", () => {
    expect(formatPsbt(createPsbt(updated.transaction))).toBe(workflow["created"]);
  });

  it.each([
    [
      "signedFirst",
      "cP53pDbR5WtAD8dYAW9hhTjuvvTVaEiQBdrz9XPrgLBeRFiyCbQr",
      "cR6SXDoyfQrcp4piaiHE97Rsgta9mNhGTen9XeonVgwsh4iSgw6d",
    ],
    [
      "signedSecond",
      "cT7J9YpCwY3AVRFSjN6ukeEeWY6mhpbJPxRaDaP5QTdygQRxP9Au",
      "cNBc3SWUip9PPm1GjRoLEJT6T41iNzCYtD7qro84FMnM5zEqeJsE",
    ],
  ] as const)("is signed as in the BIP (%s)", (name, ...wifs) => {
    const signed = runToEnd(signPsbt(updated, keysOf(...wifs), { ...all, ecdsa: signEcdsaWithoutGrinding }));
    expect(formatPsbt(signed)).toBe(sameAs(workflow[name]!));
  });

  it("is combined from both signers' copies as in the BIP", () => {
    const parts = [parsePsbt(workflow["signedFirst"]!), parsePsbt(workflow["signedSecond"]!)];
    expect(formatPsbt(combinePsbts(parts))).toBe(sameAs(workflow["combined"]!));
    expect(formatPsbt(combinePsbts(parts.toReversed()))).toBe(sameAs(workflow["combined"]!));
  });

  it("is finalized, and its transaction extracted, as in the BIP", () => {
    const { psbt, complete } = runToEnd(finalizePsbt(parsePsbt(workflow["combined"]!)));
    expect(complete).toBe(true);
    expect(formatPsbt(psbt)).toBe(sameAs(workflow["finalized"]!));
    expect(encodeTransaction(extractTransaction(psbt)!).toString("hex")).toBe(workflow["extractedHex"]);
  });

  it("keeps unknown fields when combined", () => {
    const parts = [parsePsbt(workflow["unknownA"]!), parsePsbt(workflow["unknownB"]!)];
    expect(formatPsbt(combinePsbts(parts))).toBe(workflow["unknownCombined"]);
  });

  it("is neither finalized nor extracted with too few signatures", () => {
    const { psbt, complete } = runToEnd(finalizePsbt(parsePsbt(workflow["signedFirst"]!)));
    expect(complete).toBe(false);
    expect(extractTransaction(psbt)).toBeUndefined();
  });

  it("is not finalized with a wrong signature", () => {
    const combined = parsePsbt(workflow["combined"]!);
    const broken: Psbt = {
      ...combined,
      inputs: combined.inputs.map((map) => {
        const [first, second] = map.all(inputField.partialSignature);
        return map.with(inputField.partialSignature, first!.value, second!.keyData);
      }),
    };
    expect(runToEnd(finalizePsbt(broken)).complete).toBe(false);
  });
});

describe("a PSBT signer", () => {
  it.each(vectors.bip174.notToBeSigned.map((text, at) => [at, text] as const))(
    "leaves an input unsigned that fails BIP 174's signer checks (test vector %i)",
    (number, text) => {
      const psbt = parsePsbt(text);
      // One of the two inputs is in order.
      const at = number < 2 ? 0 : 1;
      const { inputs } = runToEnd(signPsbt(psbt, new AnyKey(), all));
      expect(inputs[at].fields()).toEqual(psbt.inputs[at].fields());
    },
  );

  it("combines only PSBTs of one transaction", () => {
    const [a, b] = [parsePsbt(workflow["created"]!), parsePsbt(workflow["unknownA"]!)];
    expect(() => combinePsbts([a, b])).toThrow(/different transactions/);
    expect(() => combinePsbts([])).toThrow(WalletError);
  });

  it("signs P2SH-P2WPKH, which is finalized with its redeem script", () => {
    const privateKey = Buffer.alloc(32, 3);
    const publicKey = publicKeyOf(privateKey);
    const redeem = Buffer.concat([Buffer.of(0, 20), hash160(publicKey)]);
    const script = Buffer.concat([Buffer.of(0xa9, 20), hash160(redeem), Buffer.of(0x87)]);
    const output = Buffer.concat([Buffer.from("00e1f50500000000", "hex"), Buffer.of(script.length), script]);
    const empty = createPsbt({
      version: 2,
      inputs: [{ prevout: { hash: Buffer.alloc(32, 4), index: 1 }, script: Buffer.alloc(0), sequence: 0, witness: [] }],
      outputs: [{ value: 1000, script }],
      lockTime: 0,
    });
    const map = empty.inputs[0]!.with(inputField.witnessUtxo, output)
      .with(inputField.redeemScript, redeem)
      .with(inputField.derivation, Buffer.alloc(4), publicKey);
    const { psbt, complete } = runToEnd(
      finalizePsbt(runToEnd(signPsbt({ ...empty, inputs: [map] }, storeOf(privateKey), all))),
    );
    expect(complete).toBe(true);
    expect(extractTransaction(psbt)!.inputs[0]!.script).toEqual(Buffer.concat([Buffer.of(22), redeem]));
  });
});
