import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { BlockTimer } from "../../src/leader/block-timer.ts";
import { callOperator } from "../../src/operator/client.ts";
import { type OperatorServer, serveOperator } from "../../src/operator/serve.ts";
import { statusOf } from "../../src/operator/status.ts";
import { readiness } from "../../src/sequencer/health.ts";
import { TestSequencers } from "../support/sequencers.ts";

vi.setConfig({ testTimeout: 90_000, hookTimeout: 90_000 });
const SOON = { timeout: 60_000 };

let group: TestSequencers;
const servers: OperatorServer[] = [];
beforeAll(async () => {
  group = await TestSequencers.create();
  for (const id of ["sequencer-0", "sequencer-1"]) {
    const sequencer = await group.start(id);
    const blockTimer = new BlockTimer(sequencer.node.chain);
    const sources = { sequencer, failures: () => [], sinceBlockMs: () => blockTimer.sinceMs, blockMs: 60_000 };
    servers.push(await serveOperator(group.dirOf(id), { sequencer, status: () => statusOf(sources) }));
  }
});
afterAll(async () => {
  for (const server of servers) await server.stop();
  await group[Symbol.asyncDispose]();
});

const both = async () => {
  const leader = await group.settled();
  return { leader, standby: group.members.find(({ id }) => id !== leader.id) };
};
const request = (id, call, given = {}) => callOperator(group.dirOf(id), call, given);

it("a standby sequencer is ready, and reports the leader", async () => {
  const { leader, standby } = await both();
  await expect.poll(readiness(standby), SOON).toBeUndefined();
  expect(await request(standby.id, "status")).toMatchObject({ role: "standby", leader: leader.id, problems: [] });
  expect(await request(leader.id, "status")).toMatchObject({ role: "leader", inSync: ["sequencer-0", "sequencer-1"] });
  const members = await request(leader.id, "members");
  expect(members.map(({ id, isInSync }) => [id, isInSync])).toEqual([
    ["sequencer-0", true],
    ["sequencer-1", true],
  ]);
  await expect(request(standby.id, "pause")).rejects.toThrow(`${leader.id} leads: run this in its pod`);
});

/** Asks the leader. On a busy machine it may change at any moment; then the next one is asked. */
async function callLeader(call, givenBy = (_leader) => ({})) {
  for (;;) {
    const leader = await group.leader();
    try {
      return await request(leader.id, call, givenBy(leader));
    } catch (error) {
      // Right after a handover, the other sequencer may not be connected yet.
      if (error.code !== "not-leader" && !/took over|not connected/.test(error.message)) throw error;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
}

it("a pause of block production survives a switchover, and ends on request", async () => {
  await group.settled();
  expect((await callLeader("pause", () => ({ reason: "maintenance" }))).paused).toBe("maintenance");
  await group.settled();
  const { from, to } = await callLeader("switchover");
  expect(to).not.toBe(from);
  // The next leader may still be reading the last one's records.
  await expect.poll(async () => (await callLeader("status")).paused, SOON).toBe("maintenance");
  // One block that was already under way may still come, but no others.
  const { height: before } = await callLeader("status");
  await new Promise((resolve) => setTimeout(resolve, 500));
  const { height } = await callLeader("status");
  expect(height - before).toBeLessThanOrEqual(1);
  await new Promise((resolve) => setTimeout(resolve, 300));
  expect((await callLeader("status")).height).toBe(height);
  await callLeader("resume");
  await expect.poll(async () => (await callLeader("status")).height, SOON).toBeGreaterThan(height);
});

it("a switchover goes to the named sequencer, and an unknown sequencer, call or folder is refused", async () => {
  await group.settled();
  const otherThan = ({ id }) => ({ to: group.members.find((member) => member.id !== id).id });
  const { from, to, pauseMs } = await callLeader("switchover", otherThan);
  expect([from, to].sort()).toEqual(["sequencer-0", "sequencer-1"]);
  expect(pauseMs).toBeGreaterThan(0);
  await expect(callLeader("switchover", () => ({ to: "nobody" }))).rejects.toThrow("not in sync");
  await expect(callLeader("nonsense")).rejects.toThrow('no call "nonsense"');
  await expect(callOperator("/nowhere", "status")).rejects.toThrow("No sequencer runs on /nowhere");
});
