import { addressOfKey } from "@coracle/evm";
import { expect, it } from "vitest";
import { withRotation } from "../../src/leader/key-history.ts";
import { adoptNextKey } from "../../src/leader/rotation.ts";
import { recordNames } from "../../src/records/names.ts";
import { commitmentScript } from "../../src/settlement/commitment.ts";
import { committerWallet } from "../../src/settlement/committer.ts";
import { decodeLedger } from "../../src/settlement/ledger.ts";
import { readCommitments } from "../../src/settlement/reader.ts";
import { signCommit, signReveal } from "../../src/settlement/sign.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { KEY, openRollup, ROLLUP, WALLET } from "../support/rollup.ts";
import { settle } from "../support/settlement.ts";
import { testTerm } from "../support/term.ts";

const [NEW_KEY, THIEF] = [21, 22].map((byte) => new Uint8Array(32).fill(byte));
const NEW_WALLET = committerWallet(NEW_KEY, "regtest");

it("after a key rotation, the committer moves its coins to the new key, and the old key's commitments are ignored", async () => {
  await using rollup = await openRollup();
  const { chain, records } = rollup;
  const [bitcoin, term] = [new FakeBitcoin(), testTerm(chain, { key: KEY, records })];
  const commit = async () => {
    bitcoin.pay([{ satoshis: 10n ** 8n, script: WALLET.script }]);
    bitcoin.mine();
    rollup.mine();
    rollup.prove();
    expect(await settle(rollup, bitcoin)).toBeUndefined();
    bitcoin.mine();
    await settle(rollup, bitcoin);
    return decodeLedger(records.get(recordNames.settlement)).minedTransactions.at(-1);
  };
  await commit();
  await using restored = await openRollup();
  restored.records.write([[recordNames.settlement, records.get(recordNames.settlement)]]);
  records.write([[recordNames.nextKey, NEW_KEY]]);
  await adoptNextKey(term);
  await commit();
  // The third coin came to the old address after the move.
  const end = await commit();
  expect(Buffer.from(end.script)).toEqual(Buffer.from(NEW_WALLET.script));
  expect(Number(end.value) / 1e8).toBeCloseTo(2, 2);
  expect(await settle({ chain, records: restored.records }, bitcoin)).toContain("a key that this rollup lacks");

  // Not even on the commitment chain itself, for which a thief would need the new key.
  const before = await readCommitments(bitcoin, ROLLUP);
  expect(before.map(({ batch }) => batch.number)).toEqual([1n, 2n, 3n]);
  const { chainId, batch, proof, keyHistory: own } = before[2];
  const rival = withRotation(undefined, { account: addressOfKey(THIEF), firstHeight: 2n }, chainId, KEY);
  let from = { txid: end.txid, index: 0, value: end.value };
  const counts = [];
  for (const [key, keyHistory] of [[KEY], [THIEF, rival], [NEW_KEY, own]] as const) {
    const script = commitmentScript({ chainId, batch, proof, keyHistory }, NEW_WALLET.publicKey, key);
    const [inscription, fee] = [{ script, isSpan: false }, () => 5_000n];
    const first = signCommit([from], inscription, NEW_WALLET, fee);
    const second = signReveal({ txid: first.id, index: 0, value: first.value }, inscription, NEW_WALLET, fee);
    for (const { raw } of [first, second]) expect(await bitcoin.send(raw)).toBeUndefined();
    bitcoin.mine();
    from = { txid: second.id, index: 0, value: second.value };
    counts.push((await readCommitments(bitcoin, ROLLUP)).length);
  }
  expect(counts).toEqual([3, 3, 4]);
});
