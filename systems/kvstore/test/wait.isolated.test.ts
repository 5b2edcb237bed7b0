/** WAIT and WAITAOF count the replicas that have all acknowledged writes on their disks. */
import { expect, it, vi } from "vitest";
import { send, wordsOf } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";
import { TestConnection } from "./support/test-connection.ts";

const solo = sharedSolo();

const run = (...lines: string[]) => send(solo.server.port, ...lines.map(wordsOf));

/** Entry 7 is acknowledged, and entry 8 is on its way. */
function withReplicasAt(...indexes: number[]): void {
  const rest = { state: "streaming", commandsVersion: 0, isFull: false, lagEntries: 0, lagBytes: 0, lagMs: 0 } as const;
  const replicas = indexes.map((durableIndex, n) => ({ id: `other-${n}`, durableIndex, ...rest }));
  solo.log.become({ role: "primary", commitIndex: 7, last: { epoch: 1, index: 8 }, replicas });
}

it("WAIT and WAITAOF return the replica count on timeout, and at once in transactions and scripts", async () => {
  withReplicasAt(7, 6);
  const script = `eval "return redis.call('waitaof', 1, 2, 0)" 0`;
  const answers = await run("wait 1 0", "waitaof 0 0 0", "waitaof 1 2 1", script, "multi", "wait 2 0", "exec");
  expect(answers).toEqual([":1", "*2 [:1, :1]", "*2 [:1, :1]", "*2 [:1, :1]", "+OK", "+QUEUED", "*1 [:1]"]);
});

it("WAITAOF blocks until enough replicas have caught up", async () => {
  withReplicasAt(7, 6);
  using line = await TestConnection.open(solo.server.port);
  const { commands } = solo.server.stats;
  const answer = line.sendLine("waitaof 1 2 0");
  await expect.poll(() => solo.server.stats.commands).toBeGreaterThan(commands);
  withReplicasAt(7, 7);
  expect(await answer).toEqual(["*2 [:1, :2]"]);
});

it("WAIT counts no replica once the epoch has changed, since the same index may then be another write", async () => {
  withReplicasAt(7, 6);
  using line = await TestConnection.open(solo.server.port);
  const { commands } = solo.server.stats;
  const answer = line.sendLine("wait 2 0");
  await expect.poll(() => solo.server.stats.commands).toBeGreaterThan(commands);
  withReplicasAt(7, 7);
  solo.log.become({ epoch: 2 });
  // Skip to the longest timeout.
  const now = performance.now.bind(performance);
  using clock = vi.spyOn(performance, "now");
  clock.mockImplementation(() => now() + 60_000);
  expect(await answer).toEqual([":0"]);
});

it("WAITAOF is refused by a replica", async () => {
  solo.log.become({ role: "replica", primary: "other-0" });
  expect(await run("waitaof 1 0 0")).toEqual([expect.stringMatching(/^-ERR WAITAOF cannot be used with replica/)]);
});
