import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { openRaft } from "../src/index.ts";
import { ListMachine } from "./support/machine.ts";

it.each([
  ["start", "stop"],
  ["start", "abandon"],
  ["stop", "start"],
])("%s and %s at once leave no timer and no listener", async (first, second) => {
  const dir = await mkdtemp(join(tmpdir(), "raft-stop-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const id = "00000000000000a1";
  const member = await openRaft({
    id,
    clusterId: "blue",
    dir,
    stateMachine: new ListMachine(),
    listen: { host: "127.0.0.1", port: 0 },
  });
  await Promise.all([member[first](), member[second]()]);
  expect({ timers: vi.getTimerCount(), port: member.port }).toEqual({ timers: 0, port: 0 });
});
