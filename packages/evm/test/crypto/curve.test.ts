import * as fc from "fast-check";
import { expect, it } from "vitest";
import { curves } from "../../src/crypto/curve.ts";
import { CURVE_ORDER, recoverAddress, sign } from "../../src/crypto/signature.ts";

it("secp256k1 gives the same results with its native binding and with WebAssembly", async () => {
  const word = fc.uint8Array({ minLength: 32, maxLength: 32 });
  await fc.assert(
    fc.property(word, word, word, word, fc.constantFrom(0, 1), (hash, key, r, s, parity) => {
      key[0] = 1;
      const [first, ...others] = curves.map((curve) => ({ ...curve.sign(hash, key), key: curve.publicKey(key) }));
      for (const other of others) expect(other).toEqual(first);
      for (const curve of curves) expect(curve.recover(hash, first.signature, first.parity)).toEqual(first.key);
      // Arbitrary numbers. Half of them are not a valid signature, and all implementations must agree on which.
      const any = Uint8Array.of(...r, ...s);
      const [found, ...same] = curves.map((curve) => curve.recover(hash, any, parity));
      for (const other of same) expect(other).toEqual(found);
    }),
    { numRuns: 50 },
  );
});

it("recovers no signer from invalid signature values", () => {
  const hash = new Uint8Array(32).fill(1);
  const signature = sign(hash, hash);
  expect(recoverAddress(hash, signature)).toHaveLength(20);
  for (const wrong of [{ r: 0n }, { s: 0n }, { r: CURVE_ORDER }, { s: CURVE_ORDER }, { yParity: 2 }])
    expect(recoverAddress(hash, { ...signature, ...wrong })).toBeUndefined();
});
