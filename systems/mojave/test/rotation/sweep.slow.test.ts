import { addressOfKey } from "@coracle/evm";
import { until } from "@coracle/testing";
import { expect, it } from "vitest";
import { adoptNextKey, keyHistoryIn } from "../../src/leader/rotation.ts";
import { sweepFormerKey } from "../../src/operator/sweep.ts";
import { recordNames } from "../../src/records/names.ts";
import { propose } from "../../src/sequencer/propose.ts";
import { settlementStatus } from "../../src/settlement/status.ts";
import { KEY, openRollup, SEQUENCER, WALLET } from "../support/rollup.ts";
import { TestSequencers } from "../support/sequencers.ts";
import { funded, settle } from "../support/settlement.ts";
import { testTerm } from "../support/term.ts";

const NEW_KEY = new Uint8Array(32).fill(21);

it("a rotation moves the old account's whole balance to the new one", async () => {
  await using group = await TestSequencers.create({ key: KEY });
  const leader = await group.start("a");
  const balanceOf = (account) => leader.node.chain.state.account(account)?.balance ?? 0n;
  await until(() => balanceOf(SEQUENCER) > 0n);
  const before = balanceOf(SEQUENCER);
  await propose(leader.log, { kind: "records", changes: [[recordNames.nextKey, NEW_KEY]] });
  await until(() => keyHistoryIn(leader.records) !== undefined);
  expect((await sweepFormerKey(leader)).warnings).toEqual([]);
  expect(balanceOf(SEQUENCER)).toBe(0n);
  expect(before - balanceOf(addressOfKey(NEW_KEY))).toBeLessThan(10n ** 15n);
  expect(await sweepFormerKey(leader)).toEqual({ sweptWei: "0", warnings: [] });
});

it("a rotation moves more of the committer's UTXOs than an ordinary commitment spends", async () => {
  await using rollup = await openRollup();
  const { chain, records } = rollup;
  const bitcoin = funded();
  const commit = async () => {
    rollup.mine();
    rollup.prove();
    expect(await settle(rollup, bitcoin)).toBeUndefined();
    bitcoin.mine();
    await settle(rollup, bitcoin);
  };
  await commit();
  bitcoin.pay(Array(25).fill({ satoshis: 10n ** 8n, script: WALLET.script }));
  bitcoin.mine();
  records.write([[recordNames.nextKey, NEW_KEY]]);
  await adoptNextKey(testTerm(chain, { key: KEY, records }));
  await commit();
  expect(settlementStatus(records).balanceBtc).toBeCloseTo(26, 2);
});
