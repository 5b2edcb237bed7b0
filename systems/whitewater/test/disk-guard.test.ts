/**
 * A member whose disk is full refuses writes and gives up leadership. Once there is room again, it resumes by itself.
 */
import { silentLogger } from "@coracle/pod";
import type { Raft } from "@coracle/raft";
import { expect, it, vi } from "vitest";
import { createDiskGuard } from "../src/node/disk-guard.ts";
import { encodeCommand } from "../src/store/commands.ts";

it("a leader with a nearly full disk refuses writes and transfers leadership, until space is free", async () => {
  vi.useFakeTimers();
  let free = 1000;
  const raft = {
    status: () => ({ role: "leader" }),
    transferLeadership: vi.fn(async () => undefined),
    propose: async () => "written",
    readBarrier: async () => undefined,
  } as unknown as Raft;
  const guard = createDiskGuard("/data", 100, silentLogger, async () => free);
  const guarded = guard.guarded(raft);
  guard.start(raft);
  try {
    await vi.advanceTimersByTimeAsync(1000);
    expect(await guarded.propose(new Uint8Array())).toBe("written");
    free = 99;
    await vi.advanceTimersByTimeAsync(1000);
    await expect(guarded.propose(new Uint8Array())).rejects.toMatchObject({ code: "no-space" });
    await expect(guarded.readBarrier()).resolves.toBeUndefined();
    expect(await guarded.propose(encodeCommand("deleteRange", { key: "a" }))).toBe("written");
    expect(await guarded.propose(encodeCommand("compact", { revision: 1 }))).toBe("written");
    await expect(guarded.propose(encodeCommand("put", { key: "a" }))).rejects.toMatchObject({ code: "no-space" });
    expect(raft.transferLeadership).toHaveBeenCalled();
    free = 100;
    await vi.advanceTimersByTimeAsync(1000);
    expect(await guarded.propose(new Uint8Array())).toBe("written");
  } finally {
    guard.stop();
    vi.useRealTimers();
  }
});
