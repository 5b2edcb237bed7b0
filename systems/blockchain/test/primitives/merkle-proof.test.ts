import { expect, it } from "vitest";
import { ByteReader, ByteWriter } from "../../src/primitives/bytes.ts";
import { sha256 } from "../../src/primitives/hash.ts";
import { merkleRoot } from "../../src/primitives/merkle.ts";
import { checkProof, proveTransactions, readProof, writeProof } from "../../src/primitives/merkle-proof.ts";

const idsOf = (count) => Array.from({ length: count }, (_, at) => sha256(Buffer.from(`transaction ${at}`)));

it.each([1, 2, 3, 4, 7, 17, 56])(
  "a merkle proof verifies for subsets of a block of %i transactions, and fails if altered",
  (count) => {
    const ids = idsOf(count);
    for (let round = 0; round < 5; round++) {
      const proven = ids.filter((_, at) => (at * 7 + round * 3) % (round + 2) === 0);
      const proof = proveTransactions(ids, (id) => proven.includes(id));
      const writer = new ByteWriter();
      writeProof(writer, proof);
      const read = readProof(new ByteReader(writer.take()));
      expect(checkProof(read)).toEqual({ root: merkleRoot(ids).root, proven });
      for (const at of read.hashes.keys()) {
        const changed = { ...read, hashes: read.hashes.with(at, Buffer.alloc(32)) };
        expect(checkProof(changed)?.root.equals(merkleRoot(ids).root) ?? false).toBe(false);
      }
    }
  },
);

it("malformed merkle proofs are refused", () => {
  const ids = idsOf(7);
  const proof = proveTransactions(ids, (id) => id === ids[2]);
  expect(checkProof(proof)).toBeDefined();
  const wrong = [
    { ...proof, count: 0 },
    { ...proof, count: 100_000 },
    { ...proof, hashes: proof.hashes.slice(1) },
    { ...proof, hashes: [...proof.hashes, ids[0]] },
    { ...proof, flags: proof.flags.slice(0, 3) },
    { ...proof, flags: [...proof.flags, ...Array(16).fill(false)] },
  ];
  for (const one of wrong) expect(checkProof(one)).toBeUndefined();
  // A tree of six transactions whose last two are repeated has the same root.
  const repeated = [...ids.slice(0, 6), ids[4], ids[5]];
  expect(checkProof(proveTransactions(repeated, (id) => id === ids[4]))).toBeUndefined();
});

it("reading a merkle proof caps its flags at what a block can need", () => {
  const writer = new ByteWriter();
  writeProof(writer, { count: 1, hashes: [Buffer.alloc(32)], flags: Array(100_000).fill(false) });
  const read = readProof(new ByteReader(writer.take()));
  expect(read.flags.length).toBeLessThan(40_000);
  expect(checkProof(read)).toBeUndefined();
});
