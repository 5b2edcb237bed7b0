/** Situations that last, and that the simulation's faults therefore don't reach. */
import { keccak256, toHex } from "@coracle/evm";
import { Random } from "@coracle/sim";
import { describe, expect, it, vi } from "vitest";
import { fingerprintOf, withdrawalDigest } from "../../src/bridge/attestation.ts";
import { settledOf } from "../../src/bridge/settled.ts";
import type { Withdrawal } from "../../src/precompiles/assets-bridge/state.ts";
import { scheme, TOKEN } from "./sim/ethereum.ts";
import { ACCOUNTS, MezoWorld } from "./sim/world.ts";

const [first, second, third] = ACCOUNTS;
const numbered = (number: number, byte = 0xe7): Withdrawal => ({
  sequence: BigInt(number),
  recipient: new Uint8Array(20).fill(byte),
  amount: 1n,
});

/** Ethereum has made the payouts `paid` long ago, and the nodes start with the withdrawals `made`. */
async function worldOf({ count = 1, isFirstVersion = true, made = [] as Withdrawal[], paid = [] as Withdrawal[] }) {
  const random = new Random(1);
  const world = new MezoWorld(random, { count, isFirstVersion });
  const steps = async (length: number) => {
    for (let step = 0; step < length; step++) await world.step(random);
  };
  const inBlock = (one: Withdrawal) => ({ ...one, block: 0, fingerprint: fingerprintOf(keccak256(one.recipient), 1n) });
  world.ethereum.head.payouts = paid.map(inBlock);
  await steps(8);
  world.mezo = { ...world.mezo, withdrawals: made };
  for (const account of world.mezo.validators) world.start(account);
  const prune = (isRefused: boolean) => world.faults.pruned({ chance: () => isRefused } as never);
  const stateOf = (number: number) => world.reporter.watch.transfer(BigInt(number))?.state;
  return { world, steps, prune, stateOf };
}

describe("with a contract of the first version, whose old logs the provider has deleted", () => {
  it("an unpaid withdrawal behind thousands of paid ones is found", { timeout: 120_000 }, async () => {
    const made = Array.from({ length: 5200 }, (_, index) => numbered(index + 1));
    const { world, steps, prune, stateOf } = await worldOf({ made, paid: made.slice(1) });
    const restoreLogs = await prune(false);
    await steps(12);
    expect([1, 2, 5200].map(stateOf)).toEqual(["paid", "waiting", "waiting"]);
    expect(world.health()).toEqual({ waiting: 0, problems: [expect.stringContaining("be compared yet: 5199.")] });
    await restoreLogs?.();
    await steps(16);
    expect([2, 5200].map(stateOf)).toEqual(["paid", "paid"]);
    expect(world.health().problems).toEqual([]);
  });

  it.each([true, false])("the sidecar keeps paying, and backs off its log queries (refused: %s)", async (isRefused) => {
    const { world, steps, prune, stateOf } = await worldOf({ made: [numbered(1), numbered(2)], paid: [numbered(1)] });
    prune(isRefused);
    await steps(100);
    const logs = vi.spyOn(world.sidecar.providers[1], "logs");
    await steps(10);
    expect([stateOf(1), stateOf(2), world.reporter.watch.failure]).toEqual(["waiting", "paid", undefined]);
    expect(logs.mock.calls.length).toBeLessThanOrEqual(1);
  });
});

it.each([
  ["whose log is deleted", numbered(1), true],
  ["that went to somebody else", numbered(1, 0x55), false],
])(
  "a validator of an older version is told `paid`, so that it stops resending its signature, for a withdrawal %s",
  async (_, payout, isPruned) => {
    const { world, steps, prune } = await worldOf({ made: [numbered(1)], paid: [payout] });
    if (isPruned) prune(false);
    await steps(3);
    const signature = scheme.sign(withdrawalDigest(numbered(1), world.ethereum.payoutContract), Uint8Array.of(0));
    expect(await world.sidecar.payouts.attest(numbered(1), signature)).toBe(true);
  },
);

it("a withdrawal that an older sidecar reported as paid is checked again after its upgrade", async () => {
  const { world, steps, stateOf } = await worldOf({ made: [numbered(1)], paid: [numbered(1, 0x55)] });
  world.isSidecarOld = true;
  await steps(3);
  expect(stateOf(1)).toBe("paid");
  world.isSidecarOld = false;
  await steps(3);
  expect(stateOf(1)).toBe("stuck");
});

it("a withdrawal that the operator has settled manually counts as paid, and the contract never pays it", async () => {
  const made = [numbered(1), numbered(2), numbered(3), numbered(4)];
  const { world, steps, stateOf } = await worldOf({ made, paid: [numbered(1, 0x55)] });
  const [own, mistyped] = [toHex(numbered(1).recipient).replaceAll("e", "E"), TOKEN];
  world.start(first, { settled: settledOf([`1:${own}:1`, `2:${own}:1`, `3:${mistyped}:1`, `4:${own}:2`]) });
  await steps(12);
  expect([1, 2, 3, 4].map(stateOf)).toEqual(["paid", "paid", "paid", "paid"]);
  expect(world.ethereum.head.payouts.map(({ sequence }) => sequence)).toEqual([1n, 3n, 4n]);
  expect(world.health()).toMatchObject({ waiting: 0, problems: [] });
  expect(() => settledOf(["17"])).toThrow("number, recipient and amount");
});

describe("a node signs with each of its keys", () => {
  it("including that of a former validator", async () => {
    const { world, steps, stateOf } = await worldOf({ count: 2, made: [numbered(1), numbered(2)] });
    world.mezo = { ...world.mezo, validators: [first], privileged: [first] };
    world.start(second, { keyring: [] });
    world.start(first, { keyring: [third, first, second] });
    world.restartSidecar();
    await steps(16);
    expect([1, 2].map(stateOf)).toEqual(["paid", "paid"]);
  });

  it("including both the old and the new one when the contract's signers change", async () => {
    const { world, steps } = await worldOf({ isFirstVersion: false });
    world.mezo = { ...world.mezo, validators: [second], privileged: [second] };
    world.start(first, { keyring: [first, second] });
    await steps(8);
    expect(world.ethereum.head.signers.accounts).toEqual([second]);
  });
});

it("a node refuses to let a signer leave while its sidecar is unavailable", async () => {
  const { world, steps } = await worldOf({ count: 4, isFirstVersion: false });
  await steps(3);
  const { watch, pool } = world.reporter;
  expect(watch.signers.leaveRefusal(first, pool())).toBeUndefined();
  vi.spyOn(world.sidecar.payouts, "contract").mockRejectedValue(new Error("no answer"));
  await steps(3);
  expect(watch.signers.leaveRefusal(first, pool())).toContain("Not heard from");
});
