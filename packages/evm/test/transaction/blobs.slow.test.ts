import { beforeAll, expect, it } from "vitest";
import { fromHex } from "../../src/bytes/hex.ts";
import { loadFastCurves } from "../../src/precompiles/fast.ts";
import { areBlobsProven } from "../../src/transaction/blobs.ts";
import { cellProofs, commitment, proof } from "./blob.ts";

const blob = new Uint8Array(131_072);
for (let i = 0; i < 4_096; i++) blob.set([i & 255], i * 32 + 1);
for (let i = 0; i < 4_096; i++) blob.set([(i * 7) & 255], i * 32 + 31);
const all = Uint8Array.from(Buffer.from(cellProofs, "base64"));
const sidecars = {
  whole: { version: 0, proofs: [fromHex(proof)] },
  "in cells": { version: 1, proofs: Array.from({ length: 128 }, (_, i) => all.subarray(i * 48, i * 48 + 48)) },
} as const;

beforeAll(loadFastCurves);

it.each(Object.entries(sidecars))("KZG verifies a blob %s", { timeout: 30_000 }, (_, { version, proofs }) => {
  const check = (changes = {}) =>
    areBlobsProven({ version, blobs: [blob], commitments: [fromHex(commitment)], proofs, ...changes });
  expect(check()).toBe(true);
  expect(check({ blobs: [blob.with(500, blob[500]! ^ 1)] })).toBe(false);
  // This number is too large for the field.
  expect(check({ blobs: [blob.with(0, 0xff)] })).toBe(false);
  expect(check({ commitments: [fromHex(proof)] })).toBe(false);
  expect(check({ proofs: [...proofs.slice(1), proofs[0]!.with(5, 0)] })).toBe(false);
  if (proofs.length > 1) expect(check({ proofs: proofs.toReversed() })).toBe(false);
});
