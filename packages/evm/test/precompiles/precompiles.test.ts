import { createHash, generateKeyPairSync, sign as signWith } from "node:crypto";
import { bls12_381 } from "@noble/curves/bls12-381.js";
import { bn254 } from "@noble/curves/bn254.js";
import { describe, expect, it } from "vitest";
import { concat } from "../../src/bytes/bytes.ts";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { fromInteger, padStart, toWord } from "../../src/bytes/integers.ts";
import { addressOfKey, sign } from "../../src/crypto/signature.ts";
import { ForkSchedule } from "../../src/forks/schedule.ts";
import { versionedHashOf } from "../../src/precompiles/point-evaluation.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";

const of = (length: number, byte = 0) => new Uint8Array(length).fill(byte);
const enough = 10_000_000n;
const tableOf = (fork) => precompiles(ForkSchedule.all(1n, fork).rules(1n, 1n));
const run = (address: number, input: Uint8Array, fork = "osaka", gas = enough) =>
  tableOf(fork).get(address.toString(16).padStart(40, "0"))(input, gas);
const outputOf = (...call) => toHex(run(...call).output);
const yes = toHex(toWord(1));
const no = toHex(toWord(0));

it("each fork has the expected number of precompiles", () => {
  const forks = ["frontier", "byzantium", "istanbul", "cancun", "prague", "osaka"];
  expect(forks.map((fork) => tableOf(fork).size)).toEqual([4, 8, 9, 10, 17, 18]);
});

it("a precompile fails if it gets too little gas", () => {
  expect(run(0x02, of(33), "osaka", 83n)).toBeUndefined();
  expect(run(0x02, of(33), "osaka", 84n).gasUsed).toBe(84n);
});

describe("hash and signature precompiles", () => {
  it("SHA-256 and RIPEMD-160 give the known hashes of empty input, and identity copies its input", () => {
    expect(outputOf(0x02, of(0))).toBe("0xe3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
    expect(outputOf(0x03, of(0))).toBe("0x0000000000000000000000009c1185a5c5e9fc54612808977ee8f548b2258d31");
    expect(run(0x04, of(3, 5))).toEqual({ gasUsed: 18n, output: of(3, 5) });
  });

  it("ecrecover returns the signer's address, or nothing for invalid input", () => {
    const { r, s, yParity } = sign(of(32, 1), of(32, 2));
    const input = concat(of(32, 1), toWord(27 + yParity), toWord(r), toWord(s));
    expect(outputOf(0x01, input)).toBe(toHex(padStart(addressOfKey(of(32, 2)), 32)));
    expect(outputOf(0x01, concat(of(32, 1), toWord(26), toWord(r), toWord(s)))).toBe("0x");
    expect(outputOf(0x01, of(0))).toBe("0x");
  });

  it("P256VERIFY accepts OpenSSL's signature, and refuses altered input", () => {
    const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const { x, y } = publicKey.export({ format: "jwk" });
    const signature = signWith("sha256", of(9, 9), { key: privateKey, dsaEncoding: "ieee-p1363" });
    const key = [x, y].map((part) => Buffer.from(part, "base64url"));
    const input = concat(createHash("sha256").update(of(9, 9)).digest(), signature, ...key);
    expect(run(0x100, input)).toEqual({ gasUsed: 6900n, output: toWord(1) });
    expect(outputOf(0x100, input.fill(0, 0, 1).fill(1, 1, 2))).toBe("0x");
    expect(outputOf(0x100, input.subarray(1))).toBe("0x");
  });

  it("BLAKE2F compresses the example of EIP-152", () => {
    const state =
      "48c9bdf267e6096a3ba7ca8485ae67bb2bf894fe72f36e3cf1361d5f3af54fa5" +
      "d182e6ad7f520e511f6c3e2b8c68059b6bbd41fbabd9831f79217e1319cde05b";
    const input = fromHex(`0x0000000c${state}616263${"00".repeat(125)}0300000000000000000000000000000001`);
    expect(run(0x09, input).gasUsed).toBe(12n);
    // With all twelve rounds, the result is the BLAKE2b hash of "abc", which OpenSSL can compute too.
    expect(outputOf(0x09, input)).toBe(`0x${createHash("blake2b512").update("abc").digest("hex")}`);
    expect(run(0x09, input.subarray(1))).toBeUndefined();
  });
});

describe("the MODEXP precompile", () => {
  const prime = 2n ** 256n - 2n ** 32n - 977n;
  const fermat = concat(toWord(1), toWord(32), toWord(32), of(1, 3), toWord(prime - 1n), toWord(prime));
  it.each([
    ["byzantium", 13_056n],
    ["berlin", 1360n],
    ["osaka", 4080n],
  ])("is priced in %s as its EIP says: %i gas", (fork, gasUsed) => {
    expect(run(0x05, fermat, fork)).toEqual({ gasUsed, output: toWord(1) });
  });

  it("refuses operands over 1,024 bytes since Osaka, and huge lengths in every fork", () => {
    const long = concat(toWord(1025), toWord(0), toWord(1), of(1026, 1));
    expect(run(0x05, long, "prague").output.length).toBe(1);
    expect(run(0x05, long, "osaka")).toBeUndefined();
    const endless = concat(toWord(2n ** 255n), toWord(2n ** 255n), toWord(2n ** 255n));
    for (const fork of ["byzantium", "berlin", "osaka"]) expect(run(0x05, endless, fork)).toBeUndefined();
  });
});

describe("elliptic curve precompiles", () => {
  const write = (size) => (value) => padStart(fromInteger(value), size);
  const [wide, word] = [write(64), write(32)];
  const g1 = (point, as) => concat(as(point.toAffine().x), as(point.toAffine().y));

  it("add, multiply and pair on BN254 (EIP-196, EIP-197)", () => {
    const [{ BASE: p }, { BASE: q }] = [bn254.G1.Point, bn254.G2.Point];
    const { x, y } = q.toAffine();
    const twist = concat(word(x.c1), word(x.c0), word(y.c1), word(y.c0));
    expect(outputOf(0x06, concat(g1(p, word), g1(p, word)))).toBe(toHex(g1(p.double(), word)));
    expect(outputOf(0x07, concat(g1(p, word), toWord(2)))).toBe(toHex(g1(p.double(), word)));
    expect(outputOf(0x08, concat(g1(p, word), twist, g1(p.negate(), word), twist))).toBe(yes);
    expect(outputOf(0x08, concat(g1(p, word), twist))).toBe(no);
    expect(outputOf(0x08, of(0))).toBe(yes);
    expect(run(0x06, of(64, 1))).toBeUndefined();
  });

  it("add, multiply and pair on BLS12-381 (EIP-2537)", () => {
    const [{ BASE: p }, { BASE: q }] = [bls12_381.G1.Point, bls12_381.G2.Point];
    const { x, y } = q.toAffine();
    const twist = concat(wide(x.c0), wide(x.c1), wide(y.c0), wide(y.c1));
    const twice = toHex(g1(p.double(), wide));
    expect(outputOf(0x0b, concat(g1(p, wide), g1(p, wide)))).toBe(twice);
    expect(run(0x0c, concat(g1(p, wide), toWord(2)))).toMatchObject({ gasUsed: 12_000n });
    expect(outputOf(0x0c, concat(g1(p, wide), toWord(2)))).toBe(twice);
    expect(outputOf(0x0f, concat(g1(p, wide), twist, g1(p.negate(), wide), twist))).toBe(yes);
    expect(run(0x0f, of(0))).toBeUndefined();
  });

  it("verify a KZG point evaluation proof (EIP-4844)", () => {
    // Use the polynomial that is 2 everywhere. Its commitment is 2 G, and its proof is infinity because the quotient is
    // zero.
    const commitment = bls12_381.G1.Point.BASE.double().toBytes();
    const proof = concat(of(1, 0xc0), of(47));
    const input = (value) => concat(versionedHashOf(commitment), toWord(5), toWord(value), commitment, proof);
    expect(run(0x0a, input(2))).toMatchObject({ gasUsed: 50_000n });
    expect(outputOf(0x0a, input(2)).slice(0, 66)).toBe(toHex(toWord(4096)));
    expect(run(0x0a, input(3))).toBeUndefined();
  });
});
