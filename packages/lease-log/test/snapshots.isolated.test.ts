import { open } from "node:fs/promises";
import { join } from "node:path";
import { until } from "@coracle/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { Storage } from "../src/driver/storage.ts";
import { bytes, Group } from "./support/group.ts";
import { ListMachine } from "./support/machine.ts";

/** A group of one whose log has no old entries, so that a new member needs a snapshot. */
async function compactedGroup() {
  const group = await Group.open(["a"], { timing: { bootstrapWaitMs: 10 } });
  onTestFinished(() => group.close());
  const { log, machine } = await group.primaryWith(1);
  await log.propose(bytes("x"));
  await machine.flush();
  await group.crash("a");
  const storage = await Storage.open(join(group.dir, "a"), { maxCommandBytes: 1000, cacheBytes: 1000 }, () => {});
  await storage.reset(machine.applied());
  await storage.close();
  await group.start("a");
  return group;
}

/** Starts a replica that restores a snapshot, and then can't write the header of its new log. */
async function replicaFailingWith(code: string) {
  const group = await compactedGroup();
  const handle = await open(group.dir);
  await handle.close();
  const write = vi.spyOn(Object.getPrototypeOf(handle), "write");
  onTestFinished(() => write.mockRestore());
  class Machine extends ListMachine {
    override async restore(at, chunks) {
      await super.restore(at, chunks);
      write.mockRejectedValue(Object.assign(new Error(code), { code }));
    }
  }
  const { log } = await group.start("b", { stateMachine: new Machine() });
  return log;
}

it("a replica fails if its log can't be started again after a snapshot", async () => {
  const log = await replicaFailingWith("EIO");
  await until(() => log.refusal()?.code === "failed", "the failure");
  expect(log.status().blocked).toContain("EIO");
});

it("a replica stops while its snapshot waits for room on the disk", async () => {
  const log = await replicaFailingWith("ENOSPC");
  await until(() => log.status().blocked?.includes("is full"), "the full disk");
  await log.stop();
  expect(log.refusal()?.code).toBe("closed");
});
