import { rm } from "node:fs/promises";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { callOnce, formatReply } from "../src/client/client.ts";
import { messageOf } from "../src/errors.ts";
import { Group, type Member } from "./support/group.ts";

const IDS = ["kvstore-0", "kvstore-1", "kvstore-2"];
/** A failover takes as long as the Lease, and a busy machine longer. */
const SOON = { timeout: 15_000 };
let group: Group;

beforeEach(async () => {
  group = await Group.create();
  await Promise.all(IDS.map((id) => group.start(id)));
});
afterEach(() => group[Symbol.asyncDispose]());

const send = (member: Member, ...words: string[]) =>
  callOnce({ host: "127.0.0.1", port: member.replica.server.port, timeoutMs: 5000 }, ...words);

/** Writes numbered keys until it is stopped. Returns those that were acknowledged. */
function keepWriting(): { stop(): Promise<readonly string[]> } {
  let isStopped = false;
  const acknowledged: string[] = [];
  const done = (async () => {
    // If the test failed, nobody calls `stop`, but the group has no members any more.
    for (let i = 0; !isStopped && group.members.length > 0; i++) {
      const key = `key${i}`;
      const member = group.members[i % group.members.length];
      const reply = member && (await send(member, "SET", key, key).catch(() => undefined));
      if (reply !== undefined) acknowledged.push(key);
    }
  })();
  return {
    stop: async () => {
      isStopped = true;
      await done;
      return acknowledged;
    },
  };
}

async function expectAll(keys: readonly string[]): Promise<void> {
  const primary = await group.settled();
  const values = (await send(primary, "MGET", ...keys)) as readonly Uint8Array[];
  expect(values.map((value) => value && formatReply(value))).toEqual(keys);
}

describe("a group of three", () => {
  it("redirects writes from a replica to the primary, and replicates them to every member", async () => {
    const primary = await group.settled();
    const replica = group.members.find(({ id }) => id !== primary.id) as Member;
    expect(formatReply(await send(replica, "SET", "a", "1"))).toBe("OK");
    expect(formatReply(await send(replica, "GET", "a"))).toBe("1");
    await expect
      .poll(() => group.members.map(({ replica: { store } }) => store.reader().get(Buffer.from("a"))?.toString()))
      .toEqual(["\0" + "1", "\0" + "1", "\0" + "1"]);
  });

  it("loses no acknowledged write when the primary is stopped, and lets it rejoin", async () => {
    const first = await group.settled();
    const writing = keepWriting();
    await expect.poll(() => first.replica.log.status().commitIndex, SOON).toBeGreaterThan(20);
    await first.stop();
    const second = await group.primary();
    expect(second.id).not.toBe(first.id);
    const before = second.replica.log.status().commitIndex;
    await expect.poll(() => second.replica.log.status().commitIndex, SOON).toBeGreaterThan(before + 20);
    await group.start(first.id);
    await expectAll(await writing.stop());
    expect((await group.primary()).id).toBe(second.id);
  });

  it("hands over on request without losing a write", async () => {
    const first = await group.settled();
    const to = IDS.find((id) => id !== first.id) as string;
    const writing = keepWriting();
    await expect.poll(() => first.replica.log.status().commitIndex, SOON).toBeGreaterThan(20);
    // A successor that is too busy leaves the Lease to the third member. That one is then asked to hand over.
    const handOver = async () => {
      const leader = await group.primary();
      return leader.id === to ? "OK" : send(leader, "FAILOVER", "TO", to).then(formatReply, messageOf);
    };
    await expect.poll(handOver, SOON).toBe("OK");
    await expect.poll(async () => (await group.primary()).id, SOON).toBe(to);
    await expectAll(await writing.stop());
  });

  it("keeps loaded scripts when the primary changes, until they are flushed", async () => {
    const first = await group.settled();
    const sha = formatReply(await send(first, "SCRIPT", "LOAD", "return redis.call('incr', KEYS[1])"));
    await first.stop();
    const second = await group.primary();
    expect(formatReply(await send(second, "EVALSHA", sha, "1", "n"))).toBe("1");
    await send(second, "SCRIPT", "FLUSH");
    await group.start(first.id);
    await group.settled();
    await second.stop();
    await expect(send(await group.primary(), "EVALSHA", sha, "1", "n")).rejects.toThrow("NOSCRIPT");
  });

  it("copies all data to a member that lost its disk", async () => {
    const primary = await group.settled();
    for (let i = 0; i < 50; i++) await send(primary, "SET", `k${i}`, "v");
    const victim = group.members.find(({ id }) => id !== primary.id) as Member;
    await victim.stop();
    await rm(group.dirOf(victim.id), { recursive: true });
    const again = await group.start(victim.id);
    await group.settled();
    await expect.poll(() => again.replica.store.reader().size, SOON).toBe(50);
  });
});

describe("a primary whose machine was suspended", () => {
  it("serves no reads until its replicas confirm it again, even if its Lease is still valid", async () => {
    await using other = await Group.create();
    other.leaseMs = 60_000;
    await Promise.all(IDS.map((id) => other.start(id)));
    const primary = await other.settled();
    const record = () => JSON.parse(primary.election.observed?.annotations["coracle.dev/in-sync"] ?? "{}");
    await expect.poll(record, SOON).toMatchObject({ isPromised: true });
    await expect.poll(() => primary.replica.log.canRead(), SOON).toBe(true);
    primary.suspended(1000);
    expect(primary.replica.log.canRead()).toBe(false);
    await expect.poll(() => primary.replica.log.canRead(), SOON).toBe(true);
  });
});

describe("a group in async mode", () => {
  it("replicates a write to every member", async () => {
    await using other = await Group.create("--replication-mode", "async");
    await Promise.all(IDS.map((id) => other.start(id)));
    const primary = await other.settled();
    await send(primary, "SET", "a", "1");
    await expect.poll(() => other.members.map(({ replica }) => replica.store.reader().size), SOON).toEqual([1, 1, 1]);
  });
});
