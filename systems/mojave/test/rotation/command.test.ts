import { expect, it } from "vitest";
import { putCoin } from "../../src/bridge/ledger/coins.ts";
import { Draft } from "../../src/bridge/ledger/draft.ts";
import { custodyText, publicKeyOf } from "../../src/custody/setting.ts";
import { adoptNextKey } from "../../src/leader/rotation.ts";
import { rotateKey } from "../../src/operator/rotate.ts";
import { recordNames } from "../../src/records/names.ts";
import { SEQUENCER_VERSION } from "../../src/sequencer/command.ts";
import { memoryRecords } from "../support/records.ts";
import { KEY, openRollup, type TestRollup, WALLET } from "../support/rollup.ts";
import { funded, settle } from "../support/settlement.ts";
import { testTerm } from "../support/term.ts";

const SIGNERS = [31, 32, 33].map((byte) => publicKeyOf(new Uint8Array(32).fill(byte)));
/** The log ends the command with this message, once all its checks have passed. */
const ACCEPTED = "accepted";
const log = { commandsVersion: () => SEQUENCER_VERSION, propose: () => Promise.reject(new Error(ACCEPTED)) };

/** Gives the rollup signers and a settled commitment. */
async function begin(rollup: TestRollup) {
  const bitcoin = funded();
  const commit = async () => {
    rollup.send();
    rollup.mine();
    rollup.prove();
    expect(await settle(rollup, bitcoin)).toBeUndefined();
  };
  const rotate = (records = rollup.records) => rotateKey({ records, log, bitcoin } as never, "02".repeat(32));
  rollup.records.write([
    [recordNames.custody, Buffer.from(custodyText(0, 2, SIGNERS))],
    [recordNames.bitcoinChain, Buffer.from("regtest 00")],
  ]);
  await commit();
  bitcoin.mine();
  await settle(rollup, bitcoin);
  return { bitcoin, commit, rotate };
}

it("the key can be rotated while the rollup's own commitment is in the mempool, or mined and not read yet", async () => {
  await using rollup = await openRollup();
  const { bitcoin, commit, rotate } = await begin(rollup);
  await expect(rotate()).rejects.toThrow(ACCEPTED);
  await commit();
  await expect(rotate()).rejects.toThrow(ACCEPTED);
  bitcoin.mine();
  await expect(rotate()).rejects.toThrow(ACCEPTED);
});

it("a rollup restored from before a key rotation refuses another rotation, even before its leader has read Bitcoin", async () => {
  await using rollup = await openRollup();
  const { bitcoin, commit, rotate } = await begin(rollup);
  const restored = memoryRecords();
  restored.replace(rollup.records.list(""));
  rollup.records.write([[recordNames.nextKey, new Uint8Array(32).fill(21)]]);
  await adoptNextKey(testTerm(rollup.chain, { key: KEY, records: rollup.records }));
  await commit();
  await expect(rotate(restored)).rejects.toThrow("may have rotated the key already");
  bitcoin.mine();
  await expect(rotate(restored)).rejects.toThrow("may have rotated the key already");
  // The leader reads the first rotation while the command waits for the Bitcoin node.
  const isSpent = bitcoin.isSpent.bind(bitcoin);
  bitcoin.isSpent = async (outpoint) => {
    bitcoin.isSpent = isSpent;
    await settle({ ...rollup, records: restored }, bitcoin);
    return isSpent(outpoint);
  };
  await expect(rotate(restored)).rejects.toThrow("Bitcoin has a rotation that this rollup lacks");
  await expect(rotate(restored)).rejects.toThrow("Bitcoin has a rotation that this rollup lacks");
});

it("the sequencers' key can't be rotated until all bridge coins have moved from it to the multisig", async () => {
  await using rollup = await openRollup();
  const { records } = rollup;
  const { rotate } = await begin(rollup);
  const vault = new Uint8Array(34);
  const put = (index: number, fields: object) => {
    const draft = new Draft(records);
    putCoin(draft, { outpoint: `${"ab".repeat(32)}:${index}`, satoshis: 1_000n, height: 1, ...fields });
    records.write(draft.changes());
  };
  records.write([[recordNames.custody, Buffer.from(`0;${WALLET.address};2:${SIGNERS}`)]]);
  await expect(rotate()).rejects.toThrow("would still hold the deposits");
  records.write([[recordNames.vault(2n), vault]]);
  put(0, { script: vault });
  put(1, {});
  await expect(rotate()).rejects.toThrow("would still hold the deposits");
  put(1, { spentAt: 3 });
  await expect(rotate()).rejects.toThrow(ACCEPTED);
});

it("the key can't be rotated without the blocks' data on Bitcoin", async () => {
  const records = memoryRecords();
  records.write([[recordNames.key, KEY]]);
  await expect(rotateKey({ records, log } as never, "02".repeat(32))).rejects.toThrow("only with BITCOIN_DATA");
});
