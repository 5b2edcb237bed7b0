import { describe, expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { recoverAddresses } from "../../src/crypto/recovery.ts";
import { SharedBatch } from "../../src/crypto/shared-batch.ts";
import { addressOfKey, sign } from "../../src/crypto/signature.ts";
import { decodeTransaction, signTransaction } from "../../src/transaction/codec.ts";
import { recoverSenders } from "../../src/transaction/senders.ts";

const keyOf = (i) => new Uint8Array(32).fill((i % 200) + 1);
const signed = Array.from({ length: 300 }, (_, i) => {
  const hash = new Uint8Array(32).fill(i);
  return { hash, signature: sign(hash, keyOf(i)) };
});
const signers = signed.map((_, i) => addressOfKey(keyOf(i)));
const nobody = { hash: new Uint8Array(32), signature: { r: 0n, s: 1n, yParity: 0 } };

describe("sender recovery", () => {
  it("gives the signers of small and large batches, with or without worker threads", () => {
    expect(recoverAddresses(signed.slice(0, 2))).toEqual(signers.slice(0, 2));
    // The first batch starts the threads, which then help with the others.
    for (let i = 0; i < 5; i++) expect(recoverAddresses([...signed, nobody])).toEqual([...signers, undefined]);
  });

  it("completes even if a worker thread claims signatures and never finishes them", () => {
    const batch = SharedBatch.of(signed.slice(0, 20));
    const lazy = new Int32Array(batch.buffer, 0, 1);
    Atomics.add(lazy, 0, 7);
    batch.work();
    expect(batch.results()).toEqual(signers.slice(0, 20));
  });
});

describe("senders of a block", () => {
  const fields = { type: 2, chainId: 7n, gasLimit: 21_000n, to: new Uint8Array(20), value: 0n } as const;
  const fees = { maxFeePerGas: 1n, maxPriorityFeePerGas: 0n, data: new Uint8Array(0) };
  const make = (i) => signTransaction({ ...fields, ...fees, nonce: BigInt(i) }, keyOf(i));
  const again = (transaction) => decodeTransaction(transaction.encoded);

  it("come from the cache if it has them, and are recovered otherwise", () => {
    const transactions = Array.from({ length: 40 }, (_, i) => again(make(i)));
    const asked: string[] = [];
    const known = (hash) => {
      asked.push(toHex(hash));
      return asked.length === 1 ? new Uint8Array(20).fill(9) : undefined;
    };
    recoverSenders(transactions, known);
    expect(transactions[0]!.sender).toEqual(new Uint8Array(20).fill(9));
    expect(transactions.slice(1).map(({ sender }) => sender)).toEqual(signers.slice(1, 40));
    recoverSenders(transactions, known);
    expect(asked).toHaveLength(40);
  });

  it("can't be recovered from an invalid signature, and the error names the transaction", () => {
    const forged = decodeTransaction(
      Uint8Array.from(Buffer.from(Buffer.from(make(1).encoded).toString("hex").slice(0, -64) + "f".repeat(64), "hex")),
    );
    expect(() => recoverSenders([again(make(0)), forged])).toThrow("Transaction 1: invalid transaction v, r, s values");
  });
});
