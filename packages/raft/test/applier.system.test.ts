/** Tests what the applier gives to a state machine: one thing at a time, however long each takes. */
import { until } from "@coracle/testing";
import { expect, it } from "vitest";
import type { Core } from "../src/core/core.ts";
import type { LogEntry } from "../src/core/types.ts";
import { Applier } from "../src/driver/applier.ts";
import type { StateMachine } from "../src/index.ts";
import { entry, membershipOf } from "./support/cores.ts";
import { ListMachine } from "./support/machine.ts";

/** A state machine that only answers when a test tells it to. */
class SlowMachine {
  readonly list = new ListMachine();
  readonly under: (() => void)[] = [];

  readonly stateMachine: StateMachine = {
    applied: () => this.list.applied(),
    apply: (entries) => new Promise((resolve) => this.under.push(() => resolve(this.list.apply(entries)))),
    snapshot: () => this.list.snapshot(),
    restore: (index, chunks) => this.list.restore(index, chunks),
    membersChanged: (members) => this.list.membersChanged(members),
  };

  async finish(): Promise<void> {
    await until(() => this.under.length > 0, "something to be under way");
    this.under.shift()?.();
  }
}

/** A command, preceded by its proposal's id. */
const command = (index: number, text: string): LogEntry => entry(index, 1, `proposal-id-${text}`);

function open(log: readonly LogEntry[]) {
  const machine = new SlowMachine();
  const results: unknown[] = [];
  const failures: unknown[] = [];
  const core = {
    base: { index: 0 },
    commit: 0,
    last: 0,
    entries: (from: number, to: number) => log.slice(from - 1, to),
  } as unknown as Core;
  const applier = new Applier(core, machine.stateMachine, 0, {
    applied: (_, settled) => void results.push(...settled),
    restored: () => undefined,
    fail: (error) => void failures.push(error),
  });
  return { machine, applier, results, failures };
}

it("a slow state machine gets no other call meanwhile, and no proposal is answered before it is done", async () => {
  const { machine, applier, results } = open([command(1, "a"), command(2, "b"), command(3, "c")]);
  applier.advance(2);
  applier.advance(3);
  const second = applier.waitFor(2);
  await new Promise(setImmediate);
  expect([machine.under.length, applier.applied, results]).toEqual([1, 0, []]);
  await machine.finish();
  await second;
  expect([applier.applied, results]).toEqual([2, [1, 2]]);
  await machine.finish();
  await applier.waitFor(3);
  expect([machine.list.list.length, results]).toEqual([3, [1, 2, 3]]);
});

it("a read waits until its own index is applied, not only an earlier one", async () => {
  const { machine, applier } = open([command(1, "a"), command(2, "b")]);
  const appliedAtRead = applier.waitFor(2).then(() => applier.applied);
  for (const index of [1, 2]) {
    applier.advance(index);
    await machine.finish();
    await applier.waitFor(index);
  }
  expect(await appliedAtRead).toBe(2);
});

it("a membership change reaches the state machine in log order with the commands around it", async () => {
  const membership = membershipOf("ab");
  const { machine, applier } = open([command(1, "a"), { index: 2, term: 1, membership }, command(3, "c")]);
  applier.advance(3);
  expect(machine.list.members).toEqual([]);
  await machine.finish();
  await applier.waitFor(2);
  expect(machine.list.members).toEqual(membership.members);
  expect(machine.list.list.length).toBe(1);
  await machine.finish();
  await applier.waitFor(3);
});

it("stopping the applier waits for the running apply, and a failed apply is reported", async () => {
  const { machine, applier, failures } = open([command(1, "a")]);
  applier.advance(1);
  const stopped = applier.stop();
  const nextTurn = new Promise((resolve) => setImmediate(resolve, "still waiting"));
  expect(await Promise.race([stopped, nextTurn])).toBe("still waiting");
  await machine.finish();
  await stopped;
  expect(applier.applied).toBe(1);
  const other = open([command(1, "a")]);
  other.machine.stateMachine.apply = () => Promise.reject(new RangeError("no"));
  other.applier.advance(1);
  await until(() => other.failures.length > 0, "the failure");
  expect([failures, other.failures]).toEqual([[], [new RangeError("no")]]);
});

it("a member that catches up lets the event loop run between costly entries", async () => {
  const { machine, applier } = open(Array.from({ length: 1000 }, (_, i) => command(i + 1, "a")));
  machine.stateMachine.apply = (entries) => {
    for (const end = performance.now() + entries.length / 10; performance.now() < end;);
    return machine.list.apply(entries);
  };
  applier.advance(1000);
  await new Promise(setImmediate);
  expect(applier.applied).toBeLessThan(500);
  await applier.waitFor(1000);
});
