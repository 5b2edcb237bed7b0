/** Three members get past a log entry that none can apply, and past one with a wrong time. */
import { expect, it, vi } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { Group, type Member } from "./support/group.ts";

const WAIT = { timeout: 40_000 };
const ask = ({ replica }: Member, line: string) => send(replica.server.port, ...line.split("; ").map(wordsOf));

async function startThree(): Promise<Group> {
  const group = await Group.create("--read-from-replica", "stale");
  group.leaseMs = 3000;
  for (const id of ["kv-0", "kv-1", "kv-2"]) await group.start(id);
  return group;
}

/** Waits until the check passes, and meanwhile restarts the members that ask for it, as Kubernetes would. */
const withRestartsUntil = (group: Group, check: (member: Member) => unknown) =>
  vi.waitFor(async () => {
    for (const { id, replica, stop } of group.members) {
      if (!replica.mustRestart.aborted) continue;
      await stop();
      await group.start(id);
    }
    for (const member of group.members) await check(member);
  }, WAIT);

it("an entry that stops all members is skipped whole after one annotation, and no other write is lost", async () => {
  await using group = await startThree();
  const primary = await group.settled();
  await ask(primary, "set n 1");
  const { log } = primary.replica;
  const index = log.status().last.index + 1;
  const name = `${log.status().epoch}:${index}`;
  const entry = encodeEntry(Date.now(), [operation("increment", "n", "100"), operation("slots", "not JSON")]);
  await expect(log.propose(entry)).rejects.toThrow();
  // The third may have left the in-sync set, and then waits for a primary without reaching the entry.
  const halted = () =>
    group.members.filter(({ replica }) => replica.guard.problem()?.problem.includes(`skip-entry=${name}`));
  await withRestartsUntil(group, () => expect(halted().length).toBeGreaterThanOrEqual(2));
  for (const member of halted()) expect(await ask(member, "get n")).toEqual([expect.stringMatching(/^-/)]);

  await group.annotate("coracle.dev/skip-entry", name);
  await withRestartsUntil(group, ({ replica }) => expect(replica.store.applied().index).toBeGreaterThan(index));
  expect(await ask(await group.settled(), "incr n")).toEqual([":2"]);
  await withRestartsUntil(group, async (member) => expect(await ask(member, "get n")).toEqual(["$1 2"]));
}, 120_000);

it("a store whose time is a year ahead sets it back on all members, and keys expire again", async () => {
  await using group = await startThree();
  const primary = await group.settled();
  await primary.replica.log.propose(encodeEntry(Date.now() + 365 * 86_400_000, []));
  await vi.waitFor(() => expect(primary.replica.store.timeMs).toBeLessThanOrEqual(Date.now()), WAIT);
  await ask(await group.settled(), `set lock 1 px 50; set session 1 pxat ${Date.now() + 3_600_000}`);
  for (const member of group.members)
    await vi.waitFor(async () => expect(await ask(member, "exists lock; exists session")).toEqual([":0", ":1"]), WAIT);
}, 120_000);
