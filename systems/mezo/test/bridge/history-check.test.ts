import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { keccak256, toHex, toWord } from "@coracle/evm";
import { expect, it, onTestFinished } from "vitest";
import { fingerprintOf } from "../../src/bridge/attestation.ts";
import { HistoryCheck } from "../../src/bridge/history-check.ts";
import { checkLocation, forgetLocation } from "../../src/node/location.ts";
import { historyOf } from "../../src/node/withdrawals.ts";
import { BridgeState } from "../../src/precompiles/assets-bridge/state.ts";
import { NewSlots } from "../../src/precompiles/storage.ts";

const recipient = new Uint8Array(20).fill(1);

/** A chain at its genesis, and a contract with one deposit of 10, which has paid 4 under the given number. */
function restarted(paid: bigint, held: string, acceptedShortfall = 0n) {
  const chain = {
    offset: 0n,
    nextWithdrawal: 1n,
    withdrawal: () => undefined,
    lastMinted: 0n,
    bridged: 0n,
    isNew: true,
  };
  const payoutOf = (number) => (number === paid ? fingerprintOf(keccak256(recipient), 4n) : 0n);
  const history = new HistoryCheck({
    chain: () => chain,
    acceptedShortfall,
    readPayouts: async (_, numbers) => ({ payoutContract: { chainId: 1n }, payouts: numbers.map(payoutOf) }),
  });
  const report = { identity: { chainId: 1, bridge: "0xb1" }, sequence: "1", held };
  return { chain, check: (deposits = [{ id: "1", amount: "10" }]) => history.check({ ...report, deposits }) };
}

it("a payout that the chain lacks stops the bridge until the same withdrawal arrives, not just its number", async () => {
  const { chain, check } = restarted(3n, "10");
  await expect(check()).rejects.toThrow("has paid withdrawal 3");
  Object.assign(chain, { nextWithdrawal: 4n, withdrawal: () => ({ recipient, amount: 1n }) });
  await expect(check()).rejects.toThrow("has paid withdrawal 3");
  chain.withdrawal = () => ({ recipient, amount: 4n });
  await check();
});

/** A chain with this many withdrawals of 1, and a contract whose payouts the test sets. */
function withWithdrawals(count: bigint, options = {}) {
  const chain = { offset: 0n, nextWithdrawal: count + 1n, isNew: false };
  chain.withdrawal = (number) => (number < chain.nextWithdrawal ? { recipient, amount: 1n } : undefined);
  const paid = new Map<bigint, bigint>();
  const payoutOf = (number) => (paid.has(number) ? fingerprintOf(keccak256(recipient), paid.get(number)) : 0n);
  const history = new HistoryCheck({
    ...{ chain: () => chain, now: () => 0, ...options },
    readPayouts: async (_, numbers) => ({ payoutContract: { chainId: 1n }, payouts: numbers.map(payoutOf) }),
  });
  return { chain, paid, beforeSigning: () => history.check({ identity: { chainId: 1, bridge: "0xb1" } }, true) };
}

it("a clone signs nothing once it has used a number that the original was paid under since the last probe", async () => {
  const { chain, paid, beforeSigning } = withWithdrawals(1n);
  paid.set(1n, 1n);
  await beforeSigning();
  paid.set(2n, 4n);
  chain.nextWithdrawal = 900n;
  await expect(beforeSigning()).rejects.toThrow("has paid withdrawal 2");
});

it("an old disk signs nothing, however many withdrawals it has taken while its sidecar was away", async () => {
  const { paid, beforeSigning } = withWithdrawals(2000n);
  paid.set(1n, 1n).set(2n, 4n);
  await expect(beforeSigning()).rejects.toThrow("has paid withdrawal 2");
});

it("two first probes at once both end at the newest payouts, and leave the distant past alone", async () => {
  const { paid, beforeSigning } = withWithdrawals(2000n);
  paid.set(2n, 4n).set(2000n, 1n);
  await expect(Promise.all([beforeSigning(), beforeSigning()])).resolves.toEqual([undefined, undefined]);
});

it("a reused number stops nothing once the operator has settled its withdrawal in app.toml", async () => {
  const { paid, beforeSigning } = withWithdrawals(3n, { settled: new Set([`2:${toHex(recipient)}:1`]) });
  paid.set(2n, 4n);
  await expect(beforeSigning()).resolves.toBeUndefined();
});

it("a disk from another namespace signs nothing until the move is confirmed", async () => {
  const data = await mkdtemp(join(tmpdir(), "mezo-location-"));
  onTestFinished(() => rm(data, { recursive: true }));
  const startIn = (location?: string) =>
    withWithdrawals(0n, { whyMoved: checkLocation(data, async () => location) }).beforeSigning;
  for (const location of ["prod/witness", undefined, "prod/witness"]) await startIn(location)();
  const clone = startIn("test/witness");
  await expect(clone()).rejects.toThrow(/ConfigMap prod\/witness.*mezod confirm-move$/);
  await forgetLocation(data);
  await Promise.all([clone(), clone()]);
  await expect(startIn("prod/witness")()).rejects.toThrow("ConfigMap test/witness");
});

it("a payout of another revision shows in the balance, and stops a new chain but not a restored one", async () => {
  const { check } = restarted(10n ** 15n, "6");
  await expect(check()).rejects.toThrow("have left the bridge's contract");
  await expect(check([])).rejects.toThrow("have left the bridge's contract");
  const restored = restarted(10n ** 15n, "6");
  restored.chain.isNew = false;
  await restored.check();
});

it("an exported chain goes on with the shortfall that was accepted, and with no more", async () => {
  await expect(restarted(10n ** 15n, "6", 4n).check()).resolves.toBeUndefined();
  await expect(restarted(10n ** 15n, "5", 4n).check()).rejects.toThrow("have left the bridge's contract");
});

it("a node that catches up past a cancelled withdrawal mints and signs again", async () => {
  const slots = new NewSlots();
  const state = new BridgeState(slots);
  const cancellation = fingerprintOf(keccak256(toWord(0xdead).slice(12)), 0n);
  const start = () => {
    const history = new HistoryCheck({
      chain: () => historyOf({ state: { storage: (_, slot) => slots.read(slot) } }, true),
      readPayouts: async () => ({ payoutContract: { chainId: 1n }, payouts: [cancellation] }),
    });
    return () => history.check({ identity: { chainId: 1, bridge: "0xb1" } });
  };
  const [follower, jumper] = [start(), start()];
  for (const check of [follower, jumper]) await expect(check()).rejects.toThrow("has paid withdrawal 1");
  state.recordWithdrawal(recipient, 4n, 1n);
  await expect(follower()).rejects.toThrow("has paid withdrawal 1");
  state.cancelled.add(toWord(1));
  await expect(follower()).resolves.toBeUndefined();
  state.cancelled.remove(toWord(1));
  state.settled.add(toWord(1));
  await expect(jumper()).resolves.toBeUndefined();
});
