/** A replica waits while a long entry is prepared, but never when it leads, and not without bounds. */
import { until } from "@coracle/testing";
import { afterEach, expect, it, vi } from "vitest";
import type { ReplicatedLogOptions } from "../src/index.ts";
import { bytes, Group, type Member } from "./support/group.ts";
import { runningMs } from "./support/lease.ts";

let group: Group;
afterEach(() => group.close());

/** Two members. The replica has the entries `before`, `long` and `after`, and is preparing the second one. */
async function preparing(options: Partial<ReplicatedLogOptions> = { timing: { maxBusyMs: 600_000 } }) {
  const calls: Preparation[] = [];
  const longEntries = {
    isLong: (command: Uint8Array) => Buffer.from(command).toString() === "long",
    prepare: () => new Promise<void>((resolve, reject) => calls.push({ resolve, reject })),
    cancel: vi.fn(),
  };
  group = await Group.open(["a", "b"], { ...options, longEntries });
  const primary = await group.primaryWith(2);
  const replica = [...group.members.values()].find((member) => member !== primary) as Member;
  for (const word of ALL) await primary.log.propose(bytes(word));
  await until(() => replica.log.status().commitIndex === primary.log.status().commitIndex, "the replica to commit");
  return { primary, replica, calls, cancel: longEntries.cancel };
}

interface Preparation {
  resolve(): void;
  reject(): void;
}

const ALL = ["before", "long", "after"];

it.each(["resolve", "reject"] as const)(
  "a replica acknowledges entries while it precomputes a slow one, and applies them when that promise %ss",
  async (end) => {
    const { primary, replica, calls } = await preparing();
    expect([primary.machine.list, replica.machine.list, calls.length]).toEqual([ALL, ["before"], 1]);
    calls[0]?.[end]();
    await until(() => replica.machine.list.length === 3, "the rest");
    expect(replica.machine.list).toEqual(ALL);
  },
);

it("a replica's staleMs grows while it precomputes a slow entry", async () => {
  const { replica, calls } = await preparing();
  expect(replica.log.status().applied).toEqual(replica.machine.applied());
  const since = runningMs();
  await until(() => runningMs() - since > 200, "some heartbeats");
  expect(replica.log.status().staleMs).toBeGreaterThan(195);
  calls[0]?.resolve();
  await until(() => replica.log.status().staleMs < 195, "a fresh replica");
});

it("a replica promoted while it computes a write in the background first applies every entry once", async () => {
  const { primary, replica, calls } = await preparing();
  let seen: readonly string[] = [];
  replica.log.subscribe(({ role }) => {
    if (role === "primary") seen = [...replica.machine.list];
  });
  await group.crash(primary.id);
  await group.primaryWith(1);
  expect(seen).toEqual(ALL);
  calls[0]?.resolve();
  await replica.log.propose(bytes("next"));
  expect(replica.machine.list).toEqual([...ALL, "next"]);
});

it("a replica stops acknowledging once a slow entry has waited for maxBusyMs and a second one is queued", async () => {
  const { primary, replica, calls, cancel } = await preparing({ timing: { maxBusyMs: 300, slowReplicaMs: 600_000 } });
  const since = runningMs();
  await until(() => runningMs() - since > 400, "that time to pass");
  expect(replica.machine.list).toEqual(["before"]);
  await primary.log.propose(bytes("long"));
  await until(() => replica.log.status().commitIndex === primary.log.status().commitIndex, "the replica to commit");
  const held = primary.log.propose(bytes("held"));
  await until(() => (primary.log.status().replicas[0]?.lagMs ?? 0) > 300, "the primary to wait");
  expect([primary.machine.list.at(-1), replica.machine.list, cancel.mock.calls]).toEqual(["long", ["before"], []]);
  calls[0]?.resolve();
  await held;
  expect(replica.machine.list).toEqual(ALL);
});

it("a replica stops precomputing a slow entry once more than cacheBytes are queued after it", async () => {
  const { primary, replica, cancel } = await preparing({
    timing: { maxBusyMs: 600_000 },
    limits: { cacheBytes: 1 << 20 },
  });
  expect(replica.machine.list).toEqual(["before"]);
  expect(cancel).not.toHaveBeenCalled();
  await primary.log.propose(Buffer.alloc(2 << 20));
  await until(() => replica.machine.list.length >= 3, "the rest");
  expect(replica.machine.list.slice(0, 3)).toEqual(ALL);
  expect(cancel).toHaveBeenCalledOnce();
});

it("a stopped replica does not apply a write that it was still computing in the background", async () => {
  const { replica, calls } = await preparing();
  await group.crash(replica.id);
  calls[0]?.resolve();
  await new Promise(setImmediate);
  expect(replica.machine.list).toEqual(["before"]);
});
