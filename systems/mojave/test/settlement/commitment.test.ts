import { addressOfKey } from "@coracle/evm";
import { Script } from "@scure/btc-signer";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { commitmentIn, commitmentScript } from "../../src/settlement/commitment.ts";
import { batchAt } from "../support/batches.ts";

const key = new Uint8Array(32).fill(3);
const publicKey = new Uint8Array(32).fill(4);
const signature = new Uint8Array(64);
const control = (version = 0xc0, length = 33) => new Uint8Array(length).fill(version, 0, 1);
const revealed = (script) => commitmentIn([signature, script, control()]);

describe("a commitment", () => {
  it.each([0, 1, 300, 400, 5000])("survives a round trip with a proof of %i bytes", (size) => {
    const commitment = { chainId: 1729n, batch: batchAt(7n), proof: new Uint8Array(size).fill(9) };
    expect(revealed(commitmentScript(commitment, publicKey, key))).toEqual({
      ...commitment,
      sequencer: addressOfKey(key),
    });
  });

  const spanWith = (part, others = {}) => ({
    ...{ chainId: 1729n, batch: batchAt(7n), proof: key },
    span: { after: 4n, first: 41n, parentHash: publicKey, part: { id: key, index: 1, count: 3, ...part }, ...others },
  });

  it("to a range of batches survives a round trip, even if the script's last push is one byte", () => {
    const lengths = new Set<number>();
    for (let size = 222; size < 230; size++) {
      const commitment = spanWith({ data: new Uint8Array(size).fill(1) });
      const script = commitmentScript(commitment, publicKey, key);
      lengths.add((Script.decode(script).at(-2) as Uint8Array).length);
      expect(revealed(script)).toEqual({ ...commitment, sequencer: addressOfKey(key) });
    }
    expect(lengths).toContain(1);
  });

  it.each([
    ["a part beyond the last", { index: 3 }, {}],
    ["too many parts", { count: 257 }, {}],
    ["a short hash", { id: key.subarray(1) }, {}],
    ["no batch", {}, { after: 7n }],
    ["no block", {}, { first: 71n }],
  ])("to a range of batches is invalid with %s", (_, part, others) => {
    expect(revealed(commitmentScript(spanWith({ data: key, ...part }, others), publicKey, key))).toBeUndefined();
  });

  it("has no valid signer once any byte has changed", async () => {
    const forms = [{ chainId: 1729n, batch: batchAt(7n), proof: key }, spanWith({ data: key })];
    const scripts = fc.constantFrom(...forms.map((form) => commitmentScript(form, publicKey, key)));
    await fc.assert(
      fc.property(scripts, fc.nat(), fc.integer({ min: 1, max: 255 }), (script, at, change) => {
        const changed = Uint8Array.from(script);
        changed[at % script.length] ^= change;
        expect(revealed(changed)?.sequencer).not.toEqual(addressOfKey(key));
      }),
      { numRuns: 300 },
    );
  });

  it("is not found in unrelated scripts", async () => {
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 300 }), (script) => revealed(script) === undefined));
    expect(revealed(Buffer.from("mojave"))).toBeUndefined();
    expect(commitmentIn([])).toBeUndefined();
  });

  it("is not found in a witness whose script Bitcoin may not have run", () => {
    const script = commitmentScript({ chainId: 1729n, batch: batchAt(1n), proof: new Uint8Array() }, publicKey, key);
    const versions = Array.from({ length: 256 }, (_, version) => version);
    expect(versions.filter((version) => commitmentIn([signature, script, control(version)]))).toEqual([0xc0, 0xc1]);
    for (const witness of [
      [new Uint8Array(), script, control()],
      [signature, script, control(0xc0, 34)],
      [signature, script, control(), control(0x50)],
    ])
      expect(commitmentIn(witness)).toBeUndefined();
  });

  it("must fit into a transaction that nodes relay", () => {
    const commitment = { chainId: 1729n, batch: batchAt(7n), proof: new Uint8Array(400_000) };
    expect(() => commitmentScript(commitment, publicKey, key)).toThrow("batch 7 is too large");
  });
});
