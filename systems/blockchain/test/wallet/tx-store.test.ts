import { expect, it } from "vitest";
import type { OwnedScript } from "../../src/wallet/keys/key-pool.ts";
import { TxStore } from "../../src/wallet/tx-store/tx-store.ts";
import { coinbase } from "./support/chain.ts";

it("a wallet's TxStore copies hashes and scripts, so that it does not retain the block's buffer", () => {
  const message = Buffer.alloc(100_000, 1);
  const [ours, theirs] = [message.subarray(0, 22), message.subarray(22, 57)];
  const owner = { branch: { isChange: false }, script: Buffer.from(ours) } as unknown as OwnedScript;
  const txStore = new TxStore({ now: () => 0, ownerOf: (script) => (script.equals(ours) ? owner : undefined) });
  const [mined, payment] = [coinbase(ours, 1), coinbase(ours, 2)];
  const paid = { ...payment, inputs: [{ ...payment.inputs[0]!, prevout: { hash: Buffer.from(ours), index: 0 } }] };
  const transactions = [mined, { ...paid, outputs: [...paid.outputs, { value: 1, script: theirs }] }];
  const header = { version: 4, previous: theirs, merkleRoot: theirs, time: 0, bits: 0, nonce: 0 };
  txStore.connect({ header, transactions }, 1, message.subarray(0, 32));
  const rows = [...txStore.wtxs()];
  const held = rows.flatMap(({ txid, block, payouts }) => [txid, block!.hash, ...payouts.map(({ script }) => script)]);
  expect(held).toHaveLength(5);
  for (const bytes of held) expect(bytes.buffer.byteLength).toBe(bytes.length);
});
