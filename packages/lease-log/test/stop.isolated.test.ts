import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { openReplicatedLog } from "../src/index.ts";
import { MemoryElection, memoryLease } from "./support/lease.ts";
import { ListMachine } from "./support/machine.ts";

it.each([
  ["start", "stop"],
  ["start", "abandon"],
  ["stop", "start"],
])("%s and %s at once leave no timer and no listener", async (first, second) => {
  const dir = await mkdtemp(join(tmpdir(), "lease-log-stop-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const member = await openReplicatedLog({
    id: "a",
    dir,
    arbiter: new MemoryElection("a", memoryLease()),
    peers: { peers: () => [], subscribe: () => () => {} },
    stateMachine: new ListMachine(),
    mode: "sync",
    host: "127.0.0.1",
    port: 0,
  });
  await Promise.all([member[first](), member[second]()]);
  expect({ timers: vi.getTimerCount(), port: member.port }).toEqual({ timers: 0, port: 0 });
});
