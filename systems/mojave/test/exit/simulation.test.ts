/**
 * Old sequencers, new ones, former signers and strangers race on a Bitcoin with reorgs and a move of the vault, while
 * readers crash. Every reader must agree with a model that knows who has sent what.
 */

import { toHex } from "@coracle/evm";
import { Random } from "@coracle/sim";
import { seedCount } from "@coracle/testing";
import { expect, it } from "vitest";
import { transactionsOf } from "../../src/bitcoin/block.ts";
import { tagFields, VAULT_MOVE } from "../../src/bridge/withdrawals/payout-tag.ts";
import { readToTip } from "../../src/checks/bitcoin.ts";
import { namedSuccessors } from "../../src/checks/takeovers.ts";
import { VaultReader } from "../../src/custody/reader.ts";
import { withTakeover } from "../../src/leader/key-history.ts";
import { Journal } from "../../src/records/journal.ts";
import { commitmentScript } from "../../src/settlement/commitment.ts";
import { CommitmentReader } from "../../src/settlement/reader.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { memoryRecords } from "../support/records.ts";
import { KEY, ROLLUP, WALLET } from "../support/rollup.ts";
import { ANY_KEY, keyOf, spend, takeoverBy, vaultOf } from "./support.ts";

const [FIRST, SECOND, STRANGERS] = [vaultOf(1, 2, 3), vaultOf(1, 2, 4), vaultOf(5, 6)];
const SIGNED = [
  takeoverBy(FIRST, keyOf(21)),
  takeoverBy(FIRST, keyOf(22), { expiry: 8 }),
  takeoverBy(FIRST, keyOf(23), { number: 2 }),
  takeoverBy(SECOND, keyOf(24), { number: 2 }),
];
const FORGED = [
  takeoverBy(STRANGERS, keyOf(25), { number: 3 }),
  takeoverBy(FIRST, keyOf(26), { number: 3 }, 1),
  takeoverBy(FIRST, keyOf(27), { number: 3, threshold: 1 }, 1),
  takeoverBy(FIRST, keyOf(28), { number: 3, first: new Uint8Array(20) }),
  takeoverBy(FIRST, keyOf(29), { number: 3, account: new Uint8Array(20) }),
];
type Takeover = (typeof SIGNED)[number];
type Sent = { readonly move: true } | { readonly takeover: Takeover } | { readonly by: Takeover | undefined };

const { chainId } = ROLLUP;
const batch = { number: 1n, first: 1n, last: 1n, parentHash: ANY_KEY, hash: ANY_KEY, stateRoot: ANY_KEY };
const commitmentBy = (party: Takeover | undefined) =>
  commitmentScript(
    { chainId, batch, proof: ANY_KEY, keyHistory: party && withTakeover(undefined, party, 2n) },
    ANY_KEY,
    party?.key ?? KEY,
  );

async function modelOf(bitcoin: FakeBitcoin, sent: ReadonlyMap<string, Sent>) {
  const model = { commitments: [] as string[], takeovers: [] as Takeover[], end: undefined as string | undefined };
  for (let height = 0, vault = FIRST; height <= (await bitcoin.tip()).height; height++) {
    const vaultBefore = vault;
    for (const { id, inputs } of transactionsOf(await bitcoin.block({ hash: await bitcoin.hashAt(height) }))) {
      const [what, holder] = [sent.get(id) ?? {}, model.takeovers.at(-1)];
      if ("move" in what) vault = SECOND;
      if ("by" in what && inputs[0].txid === (model.end ?? inputs[0].txid)) {
        model.end = id;
        if (what.by === holder) model.commitments.push(id);
      }
      const takeover = SIGNED.find((each) => "takeover" in what && each === what.takeover);
      if (takeover?.vault !== vaultBefore || height > takeover.expiry || takeover.number <= (holder?.number ?? 0))
        continue;
      model.takeovers.push(takeover);
      model.end = id;
    }
  }
  return model;
}

async function simulate(seed: number): Promise<number> {
  const [random, bitcoin, sent] = [new Random(seed), new FakeBitcoin(), new Map<string, Sent>()];
  const [disk, store] = [memoryRecords(), memoryRecords()];
  const start = () => {
    const vaults = new VaultReader(bitcoin, FIRST.script, 0, new Journal(disk, "vault", []));
    const rollup = { ...ROLLUP, vaultBefore: (height: number) => vaults.vaultBefore(height) };
    return new CommitmentReader(bitcoin, rollup, 0, new Journal(disk, "commitments", []));
  };
  const commit = async (by: Takeover | undefined, from?: string) => {
    const id = await spend(bitcoin, WALLET.script, { from, reveals: commitmentBy(by) });
    // A txid does not cover the witness.
    if (id && !sent.has(id)) sent.set(id, { by });
    return id ?? from;
  };
  const deposit = bitcoin.pay([{ satoshis: 1_000n, script: FIRST.script }]);
  let oldEnd = await commit(undefined);
  bitcoin.mine(4);
  const activation = { chain: "", start: 0, from: 0, script: toHex(FIRST.script), confirmations: 1, withdrawal: 0 };
  let [reader, model] = [start(), await modelOf(bitcoin, sent)];
  for (let step = 0; step < 12; step++) {
    if (random.chance(0.5)) oldEnd = await commit(undefined, oldEnd);
    if (random.chance(0.15))
      sent.set(await spend(bitcoin, SECOND.script, { from: deposit, ...tagFields({ first: VAULT_MOVE, detail: 0 }) }), {
        move: true,
      });
    if (random.chance(0.5)) {
      const takeover = random.pick([...SIGNED, ...FORGED]);
      // A stranger may publish a copy that would give him the commitment chain's end.
      const isDiverted = random.chance(0.15);
      const id = await spend(bitcoin, isDiverted ? STRANGERS.script : takeover.wallet, { reveals: takeover.script });
      if (!isDiverted) sent.set(id, { takeover });
    }
    await commit(
      random.chance(0.7) ? model.takeovers.at(-1) : random.pick([undefined, ...SIGNED, ...FORGED]),
      model.end,
    );
    const lost = [...sent].filter(([, what]) => "takeover" in what && random.chance(0.5)).map(([id]) => id);
    if (random.chance(0.2)) bitcoin.reorganise(random.pick([1, 2, 3]), lost);
    else bitcoin.mine();
    const isDiskLost = random.chance(0.05);
    if (isDiskLost) disk.replace([]);
    if (random.chance(0.4) || isDiskLost) reader = start();
    await reader.update();
    await readToTip({ store, activation, bitcoin, chainId, yieldNow: async () => undefined }, () => undefined);
    model = await modelOf(bitcoin, sent);
    const where = `replay with SIM_FROM=${seed}, step ${step}`;
    expect([reader.lastTxid, ...reader.commitments().map(({ txid }) => txid)], where).toEqual([
      model.end,
      ...model.commitments,
    ]);
    expect(
      namedSuccessors(store, ROLLUP.sequencer).map(({ id }) => toHex(id)),
      where,
    ).toEqual(model.takeovers.map(({ id }) => toHex(id)));
  }
  return model.takeovers.length;
}

it("all readers agree on who may commit, through races, forgeries, reorgs and restarts", async () => {
  const seeds = Array.from({ length: seedCount(12) }, (_, index) => Number(process.env.SIM_FROM ?? 1) + index);
  let takeovers = 0;
  for (const seed of seeds) takeovers += await simulate(seed);
  expect(takeovers).toBeGreaterThanOrEqual(seeds.length >> 2);
}, 600_000);
