/** The signers' ledger forgets what is settled. It must come to the same as a twin that keeps and counts everything. */
import { areEqual, EMPTY, fromHex, toHex } from "@coracle/evm";
import { Random } from "@coracle/sim";
import { expect, it, vi } from "vitest";
import { refundedDeposit, refundMarker } from "../../src/bridge/deposits/refunds.ts";
import { fingerprintOf, REFUND, tagFields, VAULT_MOVE } from "../../src/bridge/withdrawals/payout-tag.ts";
import { Accountant } from "../../src/custody/accountant.ts";
import { withdrawalsPaidBy } from "../../src/custody/liabilities.ts";
import { VaultReader, VaultState } from "../../src/custody/reader.ts";
import { Journal } from "../../src/records/journal.ts";
import { GWEI_PER_SATOSHI, origins } from "../../src/records/mints.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { memoryRecords } from "../support/records.ts";

const scriptWith = (byte: string) => `0x5120${byte.repeat(32)}`;
const VAULTS = ["b1", "b2", "b3"].map(scriptWith);
const HOMES = ["01", "02"].map(scriptWith);
const ACCOUNTS = [7, 8].map((byte) => new Uint8Array(20).fill(byte));
const AMOUNTS = [20_000n, 30_000n];
const FEE = 600n;
const scriptOf = (address: string) => (address.startsWith("0x") ? fromHex(address) : undefined);

/** The two journals of a signer, without the chains. */
class Books {
  readonly disk = memoryRecords();
  vault = new VaultReader(undefined, fromHex(VAULTS[0]), 0, new Journal(this.disk, "vault"));
  rollup = { journal: new Journal(this.disk, "transfers"), count: 0 };
  mints = 0n;
  withdrawals = [];
  #txids = 0;

  accountant(beganWithKey = false, entriesPerStep = 3) {
    const { vault, rollup } = this;
    const yieldNow = async () => undefined;
    return new Accountant({ vault, rollup, beganWithKey, scriptOf, allowsUnbacked: true, yieldNow, entriesPerStep });
  }

  send(spends: readonly string[], outputs, tag = { first: 0n, detail: 0 }) {
    const id = (++this.#txids).toString(16).padStart(64, "0");
    const { lockTime, sequence } = tagFields(tag);
    const inputs = spends.map((each) => ({ txid: each.slice(0, 64), index: Number(each.slice(65)), sequence }));
    const transaction = { id, lockTime, inputs, outputs };
    const { state, journal } = this.vault;
    if (state.applyTransaction(transaction, 1)) journal.push({ transaction, height: 1 });
    journal.save([]);
    return id;
  }

  deposit(value: bigint, to?: Uint8Array) {
    const account = to ? [{ value: 0n, script: Uint8Array.of(0x6a, 20, ...to) }] : [];
    return this.send([`${"f".repeat(64)}:0`], [{ value, script: this.vault.state.vaultScript }, ...account]);
  }

  /** Spends all coins. The last output takes the rest. */
  spend(outputs, tag, script = this.vault.state.vaultScript) {
    const { coins } = this.vault.state;
    const held = [...coins.values()].reduce((sum, { satoshis }) => sum + satoshis, 0n);
    const value = outputs.reduce((rest, output) => rest - output.value, held - FEE);
    if (value > 1_000n) this.send([...coins.keys()], [...outputs, { value, script }], tag);
  }

  pay({ number, satoshis, to }, detail = 0) {
    this.spend([{ value: satoshis - FEE, script: fromHex(to) }], { first: number, detail });
  }

  mint(origin: bigint, to: Uint8Array, satoshis: bigint) {
    this.#block([{ number: this.mints++, origin, to, gwei: satoshis * GWEI_PER_SATOSHI }], []);
  }

  withdraw(from: Uint8Array, satoshis: bigint, to: string) {
    const withdrawal = { number: BigInt(this.withdrawals.length), from, satoshis, to };
    this.withdrawals.push(withdrawal);
    this.#block([], [withdrawal]);
    return withdrawal;
  }

  #block(mints, withdrawals) {
    this.rollup.journal.push({ mints, withdrawals });
    this.rollup.journal.save([]);
    this.rollup.count = this.rollup.journal.length;
  }
}

function twin({ vault, rollup }: Books, beganWithKey: boolean) {
  const [state, deposits, spends] = [new VaultState(fromHex(VAULTS[0])), [], []];
  const listener = { onDeposit: (each) => deposits.push(each), onSpend: (each) => spends.push(each) };
  for (let index = 0; index < vault.journal.length; index++)
    state.applyTransaction(vault.journal.get(index).transaction, 1, listener);
  const blocks = Array.from({ length: rollup.count }, (_, index) => rollup.journal.get(index));
  const withdrawals = blocks.flatMap((block) => block.withdrawals);
  const first = beganWithKey ? state.firstWithdrawal : 0n;
  const refunds = spends.map(({ tag, payments }) => refundedDeposit(tag, payments[1]?.script));
  const kept = deposits.filter(({ id, to }) => to || !refunds.includes(id));
  const sum = (list) => list.reduce((total, { satoshis }) => total + satoshis, 0n);
  let [owed, paid] = [sum(kept) - sum(withdrawals.slice(0, Number(first))), 0];
  const pending = (each) => [each.number, { ...each, script: scriptOf(each.to) ?? EMPTY, consolidationFees: 0n }];
  const due = new Map(withdrawals.slice(Number(first)).map(pending));
  for (const { tag, fee, payments } of spends.filter((each) => each.vault > 0 || !beganWithKey)) {
    const merged = payments.length === 0 && due.get(tag.first);
    if (merged && fingerprintOf(merged) === tag.detail) {
      merged.consolidationFees += fee;
      owed -= fee;
    }
    for (const each of withdrawalsPaidBy(due, payments, BigInt(withdrawals.length))) {
      due.delete(each.number);
      [owed, paid] = [owed - each.satoshis + each.consolidationFees, paid + 1];
    }
  }
  const isPayable = ({ script }) => script.length > 0 && !state.scripts.some((own) => areEqual(own, script));
  const key = (origin, to, satoshis) => `${origin} ${toHex(to)} ${satoshis}`;
  const sources = [
    ...deposits.flatMap(({ to, satoshis }) => (to ? key(origins.bitcoin, to, satoshis) : [])),
    ...[...due.values()].flatMap((each) => (isPayable(each) ? [] : key(origins.returned, each.from, each.satoshis))),
  ];
  const unbacked = blocks
    .flatMap(({ mints }) => mints)
    .filter(({ number, origin, to, gwei }) => {
      const at = sources.indexOf(key(origin, to, gwei / GWEI_PER_SATOSHI));
      if (at >= 0) sources.splice(at, 1);
      return at < 0 && !(number === 0n && origin === origins.testCoins);
    });
  return {
    owed: unbacked.reduce((total, { gwei }) => total + gwei / GWEI_PER_SATOSHI, owed),
    paid,
    due: [...due.values()].filter(isPayable),
    unnamed: kept.filter(({ to }) => !to).map(({ id }) => id),
    unexplained: unbacked.find(({ origin }) => first === 0n || origin !== origins.returned),
  };
}

function act(books: Books, random: Random, ids: string[]): void {
  const [account, amount] = [random.pick(ACCOUNTS), random.pick(AMOUNTS)];
  const { scripts } = books.vault.state;
  // It may be one that the rollup has yet to reach.
  const number = BigInt(Math.max(0, books.withdrawals.length + 1 - random.int(6)));
  const withdrawal = books.withdrawals[Number(number)] ?? { number, satoshis: amount, to: HOMES[0] };
  const isPayable = withdrawal.to.startsWith("0x") && !scripts.some((script) => toHex(script) === withdrawal.to);
  const refund = (id: string) => [
    { value: 5_000n, script: fromHex(HOMES[0]) },
    { value: 0n, script: refundMarker(id) },
  ];
  const move = () => books.spend([], { first: VAULT_MOVE, detail: Number(number) }, fromHex(VAULTS[scripts.length]));
  random.pick([
    () => books.deposit(amount, account),
    () => books.deposit(amount, account),
    () => ids.push(books.deposit(amount)),
    () => books.mint(origins.bitcoin, account, amount),
    () => books.mint(random.pick([origins.returned, origins.returned, origins.testCoins]), account, amount),
    () => books.withdraw(account, amount, random.pick(HOMES)),
    () => books.withdraw(account, amount, random.pick(["nowhere", ...VAULTS])),
    () => isPayable && books.pay(withdrawal, random.int(3)),
    () => isPayable && books.pay(withdrawal),
    () => isPayable && books.spend([], { first: number, detail: fingerprintOf(withdrawal) }),
    () => ids.length > 0 && books.spend(refund(random.pick(ids)), { first: REFUND, detail: 0 }),
    () => scripts.length < VAULTS.length && random.chance(0.3) && move(),
  ])();
}

it("agrees with the twin, whichever chain is ahead, through restarts and blocks that no longer count", async () => {
  let paid = 0;
  for (let seed = 1; seed <= 40; seed++) {
    const [random, books, beganWithKey, ids] = [new Random(seed), new Books(), seed % 3 === 0, []];
    let accountant = books.accountant(beganWithKey);
    for (let step = 0; step < 12; step++) {
      for (let count = random.int(14); count > 0; count--) act(books, random, ids);
      books.rollup.count = Math.max(0, books.rollup.journal.length - random.pick([0, 0, 1, 8]));
      if (random.chance(0.1)) books.vault.journal.truncate(Math.max(0, books.vault.journal.length - 2));
      books.vault.journal.save([]);
      if (random.chance(0.3) || books.vault.journal.revision !== books.revision) {
        books.vault = new VaultReader(undefined, fromHex(VAULTS[0]), 0, new Journal(books.disk, "vault"));
        books.revision = books.vault.journal.revision;
        accountant = books.accountant(beganWithKey);
      }
      await accountant.update();
      const { due, unnamed, ...rest } = accountant.liabilities;
      const found = { ...rest, due: [...due.values()], unnamed: [...unnamed.keys()] };
      expect(found, `seed ${seed}, step ${step}`).toEqual(twin(books, beganWithKey));
    }
    paid += accountant.liabilities.paid;
  }
  expect(paid).toBeGreaterThan(40);
});

it("holds nothing of settled transfers, and a restart reads only the last of them", async () => {
  const books = new Books();
  for (let round = 0n; round < 200n; round++) {
    const amount = 20_000n + round;
    books.deposit(amount + 2_000n, ACCOUNTS[0]);
    books.mint(origins.bitcoin, ACCOUNTS[0], amount + 2_000n);
    books.pay(books.withdraw(ACCOUNTS[0], amount, HOMES[0]));
    books.withdraw(ACCOUNTS[0], amount, "nowhere");
    books.mint(origins.returned, ACCOUNTS[0], amount);
  }
  await books.accountant(false, 16).update();
  const { due, unminted, unbacked, waiting } = books.vault.journal.summary("books").ledger;
  expect(due.size + unminted.size + unbacked.size + waiting.length).toBeLessThan(8);
  const [reads, restarted] = [vi.spyOn(books.disk, "get"), books.accountant(false, 16)];
  await restarted.update();
  expect(reads.mock.calls.length).toBeLessThanOrEqual(16);
  expect(restarted.liabilities).toMatchObject({ paid: 200, owed: 400_000n, due: new Map(), unexplained: undefined });
});

it("a vault's reader starts from its summary, and comes to the same coins", async () => {
  const [books, bitcoin] = [new Books(), new FakeBitcoin()];
  for (let count = 0; count < 1_000; count++) books.deposit(20_000n, ACCOUNTS[0]);
  books.vault.journal.save([await bitcoin.tip()]);
  const start = () => new VaultReader(bitcoin, fromHex(VAULTS[0]), 0, new Journal(books.disk, "vault"));
  const reader = start();
  for (let count = 0; count < 2; count++) {
    bitcoin.pay([{ satoshis: 30_000n, script: fromHex(VAULTS[0]) }]);
    bitcoin.mine();
    await reader.update();
  }
  const reads = vi.spyOn(books.disk, "get");
  const { state } = start();
  expect(reads).toHaveBeenCalledTimes(3);
  expect([[...state.coins.keys()], toHex(state.vaultScript)]).toEqual([[...reader.state.coins.keys()], VAULTS[0]]);
  expect(state.coins.size).toBe(1_002);
});
