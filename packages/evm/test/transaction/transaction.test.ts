import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { areEqual, concat } from "../../src/bytes/bytes.ts";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { EvmError } from "../../src/errors.ts";
import { ForkSchedule } from "../../src/forks/schedule.ts";
import { versionedHashOf } from "../../src/precompiles/point-evaluation.ts";
import { decodeRlp } from "../../src/rlp/decode.ts";
import { encodeRlp } from "../../src/rlp/encode.ts";
import { signAuthorization } from "../../src/transaction/authorization.ts";
import { checkTransaction } from "../../src/transaction/check.ts";
import { decodeTransaction, encodeWithSidecar, signTransaction, withSignature } from "../../src/transaction/codec.ts";
import { signed } from "./signed.ts";

const key = new Uint8Array(32).fill(0x46);
const sender = "0x9d8a62f656a8d1615c1294fd71e9cfb3e4855a4f";
const rows = Object.entries(signed).map(([name, row]) => ({ name, ...row }));

describe("transactions signed by another library", () => {
  it.each(rows)("of type $name give their hash and sender", ({ raw, hash }) => {
    const transaction = decodeTransaction(fromHex(raw));
    expect(toHex(transaction.hash)).toBe(hash);
    expect(toHex(transaction.sender)).toBe(sender);
  });

  it.each(rows)("of type $name encode to the same bytes when this package signs them", ({ raw }) => {
    expect(toHex(signTransaction(decodeTransaction(fromHex(raw)), key).encoded)).toBe(raw);
  });

  it("decode to the fields that were signed", () => {
    const { type, chainId, maxFeePerGas, maxPriorityFeePerGas, accessList, to } = decodeTransaction(
      fromHex(signed.dynamicFee.raw),
    );
    expect({ type, chainId, maxFeePerGas, maxPriorityFeePerGas, to }).toEqual({
      type: 2,
      chainId: 7n,
      maxFeePerGas: 30_000_000_000n,
      maxPriorityFeePerGas: 2_000_000_000n,
      to: undefined,
    });
    expect(accessList?.map(({ storageKeys }) => storageKeys.length)).toEqual([2]);
    const [authorization] = decodeTransaction(fromHex(signed.setCode.raw)).authorizationList ?? [];
    expect(authorization).toMatchObject({ chainId: 7n, nonce: 3n });
    expect(toHex(authorization.authority)).toBe(sender);
  });

  it("include the example of EIP-155", () => {
    const raw =
      "0xf86c098504a817c800825208943535353535353535353535353535353535353535880de0b6b3a76400008025a0" +
      "28ef61340bd939bc2195fe537567866003e1a15d3c71ff63e1590620aa636276a0" +
      "67cbe9d8997f761aecb703304b3800ccf555c9f3dc64214b297fb1966a3b6d83";
    const transaction = decodeTransaction(fromHex(raw));
    expect([toHex(transaction.sender), transaction.chainId]).toEqual([sender, 1n]);
  });
});

describe("any transaction", () => {
  const bytes = (length: number) => fc.uint8Array({ minLength: length, maxLength: length });
  const word = fc.bigInt({ min: 0n, max: 2n ** 256n - 1n });
  const small = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
  const fields = fc.record({
    type: fc.constantFrom(1, 2, 3, 4),
    chainId: small,
    nonce: small,
    gasLimit: small,
    to: bytes(20),
    value: word,
    data: fc.uint8Array({ maxLength: 100 }),
    maxFeePerGas: word,
    accessList: fc.array(fc.record({ address: bytes(20), storageKeys: fc.array(bytes(32), { maxLength: 3 }) })),
    maxFeePerBlobGas: word,
    blobVersionedHashes: fc.array(bytes(32), { maxLength: 3 }),
    nonces: fc.array(small, { maxLength: 2 }),
  });

  it("survives signing and decoding", async () => {
    await fc.assert(
      fc.property(fields, ({ nonces, ...rest }) => {
        const authorizationList = nonces.map((nonce) =>
          signAuthorization({ chainId: 1n, address: rest.to, nonce }, key),
        );
        const given = { ...rest, maxPriorityFeePerGas: rest.maxFeePerGas, authorizationList };
        const back = decodeTransaction(signTransaction(given, key).encoded);
        expect(toHex(back.sender)).toBe(sender);
        const names = ["type", "chainId", "nonce", "gasLimit", "to", "value", "data", "maxFeePerGas", "accessList"];
        for (const name of names) expect(back[name]).toEqual(given[name]);
      }),
      { numRuns: 30 },
    );
  });

  it("is refused as malformed, or decoded to something that encodes to the same bytes", async () => {
    const raws = rows.map(({ raw }) => fromHex(raw));
    const changed = fc.record({ raw: fc.constantFrom(...raws), at: fc.nat(400), by: fc.integer({ min: 1, max: 255 }) });
    await fc.assert(
      fc.property(changed, ({ raw, at, by }) => {
        const bytes = raw.slice();
        bytes[at % bytes.length] ^= by;
        expect(outcome(bytes)).toBe("fine");
      }),
      { numRuns: 2000 },
    );
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        expect(outcome(bytes)).toBe("fine");
      }),
      { numRuns: 500 },
    );
  });

  function outcome(bytes) {
    try {
      const transaction = decodeTransaction(bytes);
      // A decoded transaction keeps its input bytes, so encode it from its fields too.
      const both = [transaction, withSignature(transaction, transaction.signature)];
      return both.every((each) => areEqual(encodeWithSidecar(each), bytes)) ? "fine" : "altered";
    } catch (error) {
      return error instanceof EvmError && ["malformed", "too-large"].includes(error.code) ? "fine" : error;
    }
  }
});

describe("a blob transaction with its sidecar", () => {
  const blob = new Uint8Array(131_072).fill(1);
  const [commitment, proof] = [new Uint8Array(48).fill(2), new Uint8Array(48).fill(3)];
  const plain = decodeTransaction(fromHex(signed.blob.raw));

  it.each([
    { version: 0, proofs: [proof] },
    { version: 1, proofs: Array(128).fill(proof) },
  ])("of version $version has the hash of the transaction alone", ({ version, proofs }) => {
    const sidecar = { version, blobs: [blob], commitments: [commitment], proofs };
    const sent = encodeWithSidecar(signTransaction(plain, key, sidecar));
    const received = decodeTransaction(sent);
    expect(encodeWithSidecar(received).length).toBe(sent.length);
    expect(received.sidecar.proofs).toHaveLength(proofs.length);
    expect(areEqual(received.sidecar.blobs[0], blob)).toBe(true);
    const rules = ForkSchedule.all(7n).rules(1n, 1n);
    expect(() => checkTransaction(received, rules)).toThrow("does not match the versioned hashes");
    const named = { ...plain, blobVersionedHashes: [versionedHashOf(commitment)] };
    checkTransaction(signTransaction(named, key, sidecar), rules);
    expect(toHex(received.hash)).toBe(signed.blob.hash);
    expect(toHex(received.encoded)).toBe(signed.blob.raw);
  });

  it("needs proofs for each blob", () => {
    const body = decodeRlp(plain.encoded.subarray(1));
    const wrapped = encodeRlp([body, 1, [blob], [commitment], [proof]]);
    expect(() => decodeTransaction(concat(Uint8Array.of(3), wrapped))).toThrow(/proofs for every blob/);
  });
});

describe("the transaction check", () => {
  const check = (raw: string, rules) => checkTransaction(decodeTransaction(fromHex(raw)), rules);
  it.each([
    ["accessList", "istanbul", "berlin"],
    ["dynamicFee", "berlin", "london"],
    ["blob", "shanghai", "cancun"],
    ["setCode", "cancun", "prague"],
  ])("refuses the type %s in %s, and accepts it in %s", (name, before, since) => {
    const { raw } = signed[name];
    expect(() => check(raw, ForkSchedule.all(7n, before).rules(1n, 1n))).toThrow("transaction type not supported");
    check(raw, ForkSchedule.all(7n, since).rules(1n, 1n));
  });

  it("refuses another chain's id, and accepts a transaction without one", () => {
    const rules = ForkSchedule.all(8n).rules(1n, 1n);
    expect(() => check(signed.protected.raw, rules)).toThrow("invalid chain id for signer: have 7 want 8");
    check(signed.legacy.raw, rules);
  });

  it("requires a low s value since Homestead", () => {
    const items = [...decodeRlp(fromHex(signed.legacy.raw))];
    const order = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
    const high = encodeRlp([...items.slice(0, 6), 27, items[7], order - BigInt(toHex(items[8]))]);
    const transaction = decodeTransaction(high);
    expect(toHex(transaction.sender)).toBe(sender);
    checkTransaction(transaction, ForkSchedule.all(1n, "frontier").rules(1n, 1n));
    expect(() => checkTransaction(transaction, ForkSchedule.all(1n, "homestead").rules(1n, 1n))).toThrow("v, r, s");
  });
});
