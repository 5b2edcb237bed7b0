import { describe, expect, it } from "vitest";
import { regtest } from "../../src/consensus/params.ts";
import { checksumOf, parseDescriptor } from "../../src/descriptors/descriptor.ts";
import { inferDescriptor } from "../../src/descriptors/infer.ts";
import { tapRoot } from "../../src/script/taproot.ts";
import { mainPrefixes, taken } from "./vectors.ts";

const hex = (buffers) => buffers?.map((buffer) => buffer.toString("hex"));
const bare = (text) => text?.split("#")[0];

describe.each(taken)("the descriptor $privately", ({ privately, publicly, normalized = publicly, scripts }) => {
  const [own, foreign] = [privately, publicly].map((text) => parseDescriptor(text, mainPrefixes));

  it("is serialised in its public, private and normalized forms", () => {
    expect([own, foreign].map((each) => bare(each.text()))).toEqual([publicly, publicly]);
    expect(bare(own.text("private"))).toBe(privately);
    expect(foreign.text("private")).toBeUndefined();
    expect(bare(own.text("normalized"))).toBe(normalized);
    expect([own.hasPrivateKeys, foreign.hasPrivateKeys]).toEqual([true, false]);
  });

  it("expands to the expected scripts", () => {
    expect(scripts.map((_, index) => hex(own.expand(index)?.scripts))).toEqual(scripts);
    const needsPrivateKeys = /\d['h]\/|\*['h]/.test(publicly.replace(/\[.*?\]/g, ""));
    const expected = needsPrivateKeys ? scripts.map(() => undefined) : scripts;
    expect(scripts.map((_, index) => hex(foreign.expand(index)?.scripts))).toEqual(expected);
  });
});

const key = "03a34b99f22c790c4e36b2b3c2c35a36db06226e41c692fc82b8b56ac1c540c5bd";
const uncompressed = `04${key.slice(2)}5b8dec5235a0fa8722476c7709c02559e3aa73aa03918ba2d492eea75abea235`;

it.each([
  [`pk(${key})#`, "Expected 8 character checksum, not 0 characters"],
  [`pk(${key})#qqqqqqqq`, /^Provided checksum 'qqqqqqqq' does not match computed checksum/],
  [`pk(${key})##qqqqqqqq`, "Multiple '#' symbols"],
  ["raw(Ü)#00000000", "Invalid characters in payload"],
  ["", "'' is not a valid descriptor function"],
  ["constructor(1)", "'constructor(1)' is not a valid descriptor function"],
  [`pkh(deadbeef/1]${key})`, "pkh(): Key origin start '[ character expected but not found, got 'd' instead"],
  [`pkh([deadbeef]/1]${key})`, "pkh(): Multiple ']' characters found for a single pubkey"],
  [`pkh([deadbee/1]${key})`, "pkh(): Fingerprint is not 4 bytes (7 characters instead of 8 characters)"],
  [`pkh([deadbeef/2147483648]${key})`, "pkh(): Key path value 2147483648 is out of range"],
  [`wpkh(${uncompressed})`, "wpkh(): Uncompressed keys are not allowed"],
  [`wsh(pk(${uncompressed}))`, "pk(): Uncompressed keys are not allowed"],
  [`pk(07${uncompressed.slice(2)})`, "pk(): Hybrid public keys are not allowed"],
  [`sh(${key})`, "A function is needed within P2SH"],
  [`wsh(${key})`, "A function is needed within P2WSH"],
  [`sh(combo(${key}))`, "Can only have combo() at top level"],
  [`wsh(wpkh(${key}))`, "Can only have wpkh() at top level or inside sh()"],
  [`sh(sh(pk(${key})))`, "Can only have sh() at top level"],
  [`multi(a,${key})`, "Multi threshold 'a' is not valid"],
  [`multi(0,${key})`, "Multisig threshold cannot be 0, must be at least 1"],
  [`multi(1,${Array(4).fill(key).join()})`, "Cannot have 4 pubkeys in bare multisig; only at most 3 pubkeys"],
  [`sh(multi(1,${Array(16).fill(key).join()}))`, "P2SH script is too large, 547 bytes is larger than 520 bytes"],
  [`tr(${key},${"{".repeat(129)}pk(${key})${`,pk(${key})}`.repeat(129)})`, "tr() supports at most 128 nesting levels"],
  [`sh(and_v(v:pk(${key}),older(1)))`, "Miniscript expressions can only be used in wsh or tr."],
  [`wsh(and_v(pk(${key}),older(1)))`, `and_v(pk(${key}),older(1)) is invalid`],
  [`wsh(or_i(older(1),pk(${key})))`, "is not sane: witnesses without signature exist"],
  [`wsh(or_b(sha256(${key.slice(2)}),s:pk(${key})))`, "is not sane: malleable witnesses exist"],
  [
    `wsh(and_b(and_b(older(1),a:older(100000000)),s:pk(${key})))`,
    "and_b(older(1),a:older(100000000)) is not sane: contains mixes of timelocks expressed in blocks and seconds",
  ],
  [`wsh(and_b(pkh(${key}),s:pk(${key})))`, "is not sane: contains duplicate public keys"],
  [
    `wsh(and_v(v:pk(${key}),${"n".repeat(201)}:older(1)))`,
    "is not sane: needs witnesses that may exceed resource limits",
  ],
  [`wsh(${"n".repeat(5000)}:pk(${key}))`, "A function is needed within P2WSH"],
  ["addr(asdf)", "Address is not valid"],
  ["raw(asdf)", "Raw script is not hex"],
])("parseDescriptor refuses %s", (text, message) => {
  expect(() => parseDescriptor(text, regtest)).toThrow(message);
});

it("parseDescriptor accepts a tapscript leaf of the maximum size, and refuses a longer one", () => {
  const leafOf = (wrappers: number) => parseDescriptor(`tr(${key},${"n".repeat(wrappers)}:pk(${key}))`, regtest);
  const max = 329_448;
  expect(leafOf(max).text("public")).toContain(`,${"n".repeat(max)}:pk(`);
  expect(() => leafOf(max + 1)).toThrow("is not a valid descriptor function");
});

it("parseDescriptor refuses more than 500,000 characters", () => {
  expect(() => parseDescriptor("(".repeat(500_001), regtest)).toThrow("more than 500000 characters");
});

it("inferDescriptor falls back to raw() for an invalid public key", () => {
  const script = (first: number) => Buffer.concat([Buffer.of(33, first), Buffer.alloc(32, 1), Buffer.of(0xac)]);
  expect(inferDescriptor(script(3), regtest)).toMatch(/^pk\(/);
  expect(inferDescriptor(script(5), regtest)).toMatch(/^raw\(/);
});

it("a parse error quotes only the first characters of a mistyped private key", () => {
  const mistyped = "cTbnHzkNGBNUxAYDMdxbR1yHQwTHs2Ytb5dCSQfYYSGMUeYvwhqg";
  expect(() => parseDescriptor(`pk(${mistyped})`, regtest)).toThrow("pk(): key 'cTbn...' is not valid");
});

it("parseDescriptor refuses a missing checksum if requireChecksum is set", () => {
  expect(() => parseDescriptor(`pk(${key})`, regtest, { requireChecksum: true })).toThrow("Missing checksum");
  const text = `pk(${key})#${checksumOf(`pk(${key})`)}`;
  expect(parseDescriptor(text, regtest, { requireChecksum: true }).text()).toBe(text);
});

it("expanding a descriptor reports each key's fingerprint and derivation path", () => {
  const { publicly } = taken.find(({ publicly }) => publicly.startsWith("wpkh([ffffffff/13']"));
  const { keys } = parseDescriptor(publicly, mainPrefixes).expand(5);
  expect(keys).toMatchObject([{ fingerprint: Buffer.from("ffffffff", "hex"), path: [13 + 2 ** 31, 1, 2, 5] }]);
});

it("the control block of each leaf of a tr() descriptor leads to its merkle root", () => {
  const leaf = `pk(${key.slice(0, -2)})`;
  const text = `tr(${key.slice(0, -2)},{${leaf},{pk(${key.slice(2)}),${leaf}}})`;
  const { scripts, taproot } = parseDescriptor(text, mainPrefixes).expand(0);
  expect(hex(scripts)).toEqual(["51201497ae16f30dacb88523ed9301bff17773b609e8a90518a3f96ea328a47d1500"]);
  expect(taproot.leaves.map(({ depth }) => depth)).toEqual([1, 2, 2]);
  for (const { controlBlock, hash } of taproot.leaves) expect(tapRoot(controlBlock, hash)).toEqual(taproot.merkleRoot);
});
