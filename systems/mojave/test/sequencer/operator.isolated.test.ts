import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { Beat } from "../../src/leader/beat.ts";
import { askOperator } from "../../src/operator/ask.ts";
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
    const beat = new Beat(sequencer.node.chain);
    const sources = { sequencer, failures: () => [], sinceBlockMs: () => beat.sinceMs, blockMs: 60_000 };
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
const ask = (id, call, given = {}) => askOperator(group.dirOf(id), call, given);

it("a standby is ready, and says who leads", async () => {
  const { leader, standby } = await both();
  await expect.poll(readiness(standby), SOON).toBeUndefined();
  expect(await ask(standby.id, "status")).toMatchObject({ role: "standby", leader: leader.id, problems: [] });
  expect(await ask(leader.id, "status")).toMatchObject({ role: "leader", inSync: ["sequencer-0", "sequencer-1"] });
  const members = await ask(leader.id, "members");
  expect(members.map(({ id, isInSync }) => [id, isInSync])).toEqual([
    ["sequencer-0", true],
    ["sequencer-1", true],
  ]);
  await expect(ask(standby.id, "pause")).rejects.toThrow(`${leader.id} leads: run this in its pod`);
});

/** Asks the leader. On a busy machine it may change at any moment; then the next one is asked. */
async function askLeader(call, givenBy = (_leader) => ({})) {
  for (;;) {
    const leader = await group.leader();
    try {
      return await ask(leader.id, call, givenBy(leader));
    } catch (error) {
      // Right after a handover, the other sequencer may not be connected yet.
      if (error.code !== "not-leader" && !/took over|not connected/.test(error.message)) throw error;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
}

it("a pause outlasts a hand-over, and ends on request", async () => {
  await group.settled();
  expect((await askLeader("pause", () => ({ reason: "maintenance" }))).paused).toBe("maintenance");
  await group.settled();
  const { from, to } = await askLeader("switchover");
  expect(to).not.toBe(from);
  // The next leader may still be reading the last one's records.
  await expect.poll(async () => (await askLeader("status")).paused, SOON).toBe("maintenance");
  // One block that was already under way may still come, but no others.
  const { height: before } = await askLeader("status");
  await new Promise((resolve) => setTimeout(resolve, 500));
  const { height } = await askLeader("status");
  expect(height - before).toBeLessThanOrEqual(1);
  await new Promise((resolve) => setTimeout(resolve, 300));
  expect((await askLeader("status")).height).toBe(height);
  await askLeader("resume");
  await expect.poll(async () => (await askLeader("status")).height, SOON).toBeGreaterThan(height);
});

it("hands over to the one that is named, and blocks go on", async () => {
  await group.settled();
  const otherThan = ({ id }) => ({ to: group.members.find((member) => member.id !== id).id });
  const { from, to, pauseMs } = await askLeader("switchover", otherThan);
  expect([from, to].sort()).toEqual(["sequencer-0", "sequencer-1"]);
  expect(pauseMs).toBeGreaterThan(0);
  await expect(askLeader("switchover", () => ({ to: "nobody" }))).rejects.toThrow("not in sync");
  await expect(askLeader("nonsense")).rejects.toThrow('no call "nonsense"');
  await expect(askOperator("/nowhere", "status")).rejects.toThrow("No sequencer runs on /nowhere");
});
