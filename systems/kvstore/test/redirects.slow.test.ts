/** CLIENT CAPA redirect, and which connections a replica keeps. */
import { programIn } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { Backend } from "../src/server/backend.ts";
import { Group } from "./support/group.ts";
import { startRedisAt } from "./support/redis-server.ts";
import { callOn } from "./support/shards.ts";
import { startSolo } from "./support/solo-server.ts";
import { TestConnection } from "./support/test-connection.ts";

const valkey = programIn("VALKEY_9", "valkey-server 9");
const MOVED = "-MOVED 0 other.kv.example:5555";

async function startReplica(backend: Partial<Backend> = {}) {
  const solo = await startSolo({}, backend);
  solo.log.become({ role: "replica", primary: "other" });
  return solo;
}

/** Whether the connection outlasts that of a plain client that is refused now. */
async function staysOpen(connection: TestConnection, port: number): Promise<boolean> {
  using plain = await TestConnection.open(port);
  plain.send("set a 1");
  await plain.closed();
  return (await connection.sendLine("ping")).at(-1) === "+PONG";
}

describe("after CLIENT CAPA redirect", () => {
  it.runIf(valkey)("a replica answers as Valkey's does, and keeps the connection", async () => {
    // No dump must arrive in the middle, since the replica would answer LOADING.
    await using primary = await startRedisAt(
      valkey as string,
      "--repl-diskless-sync-delay",
      "600",
      "--shutdown-timeout",
      "0",
    );
    await using theirs = await startRedisAt(valkey as string, "--replicaof", "127.0.0.1", String(primary.port));
    await using ours = await startReplica({
      reads: "stale",
      isSettling: true,
      clientAddress: () => `127.0.0.1:${primary.port}`,
    });
    using expected = await TestConnection.open(theirs.port);
    using actual = await TestConnection.open(ours.server.port);
    for (const line of [
      "client setinfo lib-name some; client capa; client capa unknown; get a",
      "client capa unknown REDIRECT; get a; set a 1; blpop a 0; dbsize; flushall; xread streams a 0; echo a",
      "readonly; get a; set a 1; readwrite; get a",
      "reset; get a",
    ])
      expect(await actual.sendLine(line), line).toEqual(await expected.sendLine(line));
    expect(await staysOpen(actual, ours.server.port)).toBe(true);
  });

  it("a transaction is redirected as a whole, and to an address that the client can reach", async () => {
    await using solo = await startReplica({ loopbackAddress: () => ({ host: "127.1.0.2", port: 5555 }) });
    using client = await TestConnection.open(solo.server.port);
    const replies = await client.sendLine("client capa redirect; multi; get a; set a 1; exec");
    expect(replies.at(-1)).toBe("-REDIRECT 127.1.0.2:5555");
  });

  it("a switchover redirects a writer with no other error, and disconnects a subscriber", async () => {
    await using group = await Group.create();
    group.leaseMs = 6000;
    await Promise.all(["kvstore-0", "kvstore-1"].map((id) => group.start(id)));
    const first = await group.settled();
    using writer = await TestConnection.open(first.replica.server.port);
    using subscriber = await TestConnection.open(first.replica.server.port);
    await writer.sendLine("client capa redirect; set count 0");
    await subscriber.sendLine("client capa redirect; subscribe news");
    const switchover = callOn(first, "FAILOVER");
    const replies: string[] = [];
    do replies.push(...(await writer.sendLine("incr count")));
    while (replies.at(-1)?.startsWith(":"));
    await switchover;
    const second = await group.settled();
    expect(replies.pop()).toBe(`-REDIRECT 127.0.0.1:${second.replica.server.port}`);
    expect(String(await callOn(second, "GET", "count"))).toBe(String(replies.length));
    await subscriber.closed();
    expect(await staysOpen(writer, first.replica.server.port)).toBe(true);

    using dotnet = await TestConnection.open(first.replica.server.port);
    expect(await dotnet.sendLine("client setinfo lib-name SE.Redis; info replication")).toContain("closed");
  });
});

describe("a replica that refuses a command", () => {
  const HANDSHAKE = "client setinfo lib-name SE.Redis; info replication; get __Booksleeve_TieBreak";

  it.each([
    [HANDSHAKE, {}],
    [HANDSHAKE, { isSettling: true }],
    ["role; get a", {}],
    ["client setinfo lib-name SE.Redis; subscribe app:__Booksleeve_MasterChanged", { isSettling: true }],
  ])("keeps a client that has chosen it, until its promotion: %s %j", async (line, backend) => {
    await using solo = await startReplica(backend);
    using client = await TestConnection.open(solo.server.port);
    expect((await client.sendLine(line)).at(-1)).toBe(MOVED);
    expect(await staysOpen(client, solo.server.port)).toBe(true);
    solo.server.retireReplicaClients();
    await client.closed();
  });

  it.each<[string, Partial<Backend>]>([
    ["info; get a", {}],
    ["role; set a 1", {}],
    ["role; subscribe news", {}],
    ["subscribe __Booksleeve_MasterChanged", { mayBeTakenForPrimary: true }],
    ["info replication; get a", { mayBeTakenForPrimary: true }],
    [HANDSHAKE, { mayBeTakenForPrimary: true }],
    [HANDSHAKE, { mayBeTakenForPrimary: true, reads: "stale" }],
  ])("disconnects one that may have wanted the primary: %s %j", async (line, backend) => {
    await using solo = await startReplica(backend);
    using client = await TestConnection.open(solo.server.port);
    await client.sendLine(line);
    expect(await staysOpen(client, solo.server.port)).toBe(false);
  });
});
