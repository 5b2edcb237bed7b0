/** Real members whose state machine hangs, or takes long. */
import { join } from "node:path";
import { until } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import type { Core } from "../src/core/core.ts";
import type { Batch } from "../src/core/types.ts";
import { Stepper } from "../src/driver/stepper.ts";
import type { LogSink, StateMachine } from "../src/index.ts";
import { bytes, Group } from "./support/group.ts";

const MAX_STALL_TICKS = 20;
/** With this election timeout, a busy machine seldom changes the leader. */
const TIMING = { tickMs: 10, heartbeatMs: 20, electionMs: 500, requestMs: 60_000, maxStallMs: 10 * MAX_STALL_TICKS };

/** Makes `apply` wait until the returned function is called. */
function holdApply(machine: StateMachine): () => void {
  const apply = machine.apply.bind(machine);
  let release = () => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  machine.apply = (entries) => released.then(() => apply(entries));
  return release;
}

async function open(size: number) {
  const warnings: { readonly dir?: string; readonly message: string }[] = [];
  const warn = (fields: object, message: string) => void warnings.push({ ...fields, message });
  const logger: LogSink = { debug() {}, info() {}, error() {}, warn };
  const group = await Group.open(size, { timing: TIMING, logger });
  const leader = await group.leader();
  const { id, raft, machine } = group.get(leader);
  await raft.propose(bytes("a"));
  // On a busy machine, a disk may reach this short limit too.
  warnings.length = 0;
  const release = holdApply(machine);
  onTestFinished(() => {
    release();
    return group.close();
  });
  const stalls = () =>
    warnings.filter(({ dir }) => dir === join(group.dir, String(leader))).map(({ message }) => message);
  return { group, id, raft, machine: machine as StateMachine, release, stalls };
}

it("a leader whose apply hangs warns once and hands over, and its proposal is answered when the apply ends", async () => {
  const { group, id, raft, release, stalls } = await open(3);
  const proposed = raft.propose(bytes("b"));
  const successor = () => group.all.find((each) => each.id !== id && each.raft.status().role === "leader");
  await until(() => successor() !== undefined && stalls().length > 0, "another leader");
  expect(await successor()?.raft.propose(bytes("c"))).toBeGreaterThan(1);
  expect(stalls()).toEqual([expect.stringContaining("for 200 ms: requests to this member time out")]);
  release();
  expect(await proposed).toBeGreaterThan(1);
});

it("a slow state machine counts as stalled only once its progress stops, and a sole voter stays leader", async () => {
  const { raft, machine, release, stalls } = await open(1);
  let ticks = 0;
  machine.progress = () => ++ticks;
  const proposed = raft.propose(bytes("b"));
  await until(() => ticks > 2 * MAX_STALL_TICKS, "twice the limit to pass");
  expect(stalls()).toEqual([]);
  machine.progress = () => ticks;
  await until(() => stalls().length > 0, "the warning");
  expect(stalls()).toEqual([expect.stringContaining("the state machine has made no progress for 200 ms")]);
  expect(raft.status().role).toBe("leader");
  release();
  expect(await proposed).toBe(2);
});

it("heartbeats don't pile up without end behind a disk that hangs", async () => {
  let steps = 0;
  let release = () => {};
  const written = new Promise<void>((resolve) => {
    release = resolve;
  });
  const stepper = new Stepper({ step: () => ({}) as Batch } as unknown as Core, {
    persist: () => (steps++ === 0 ? written : undefined),
    perform() {},
    fail() {},
  });
  for (let round = 0; round < 10_000; round++)
    stepper.submit({ type: "message", from: "a", message: { type: "heartbeat", term: 2, commit: 0, round } });
  const drained = new Promise((resolve) => stepper.submit({ type: "durable", write: 1 }, resolve));
  release();
  await drained;
  expect(steps).toBe(1 + 4096 + 1);
});
