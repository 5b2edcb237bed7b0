import { expect, it } from "vitest";
import { rotateKey } from "../../src/operator/rotate.ts";
import { recordNames } from "../../src/records/names.ts";
import { SEQUENCER_VERSION } from "../../src/sequencer/command.ts";
import { encodeLedger } from "../../src/settlement/ledger.ts";
import { memoryRecords } from "../support/records.ts";

function rotateWith(generation: number) {
  const [records, hash] = [memoryRecords(), "ab".repeat(32)];
  const link = { txid: hash, height: 1, value: 1000n, script: new Uint8Array(34), batch: 1n, fees: 0n, generation };
  const ledger = { chain: "regtest", confirmations: 1, trail: [{ height: 1, hash }], coins: [], links: [link] };
  records.write([
    [recordNames.key, new Uint8Array(32).fill(1)],
    [recordNames.settlement, encodeLedger(ledger as never)],
  ]);
  return rotateKey({ records, log: { commandsVersion: () => SEQUENCER_VERSION } } as never, "02".repeat(32));
}

it("a rollup that was restored to before a rotation on Bitcoin refuses to rotate again", async () => {
  await expect(rotateWith(1)).rejects.toThrow(/Bitcoin has a rotation that this rollup lacks/);
  await expect(rotateWith(0)).rejects.toThrow(/only with BITCOIN_DATA/);
});
