/**
 * A real store's replies, against what clients require that don't run here. Each test names the classes that have the
 * rule, in Lettuce 7.7, StackExchange.Redis 3.1 and Redisson 4.7.
 */
import { connect } from "node:net";
import { Redis } from "ioredis";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { RoleHistory } from "../src/node/role-history.ts";
import type { Group, Member } from "./support/group.ts";
import { callOn, ShardedStore } from "./support/shards.ts";
import { TestConnection } from "./support/test-connection.ts";

let store: ShardedStore;
let primary: Member;
let replica: Member;

async function findRoles(): Promise<void> {
  const group = store.groups[0] as Group;
  primary = await group.settled();
  replica = group.members.find((member) => member !== primary) as Member;
}

beforeAll(async () => {
  const argv = ["--sentinel-port", "0", "--cluster-preferred-endpoint-type", "hostname"];
  store = await ShardedStore.create({ shards: 1, members: 2, argv });
  await findRoles();
});
afterAll(() => store[Symbol.asyncDispose]());

const portOf = (member: Member): number => member.replica.server.port;

/** Returns a function that sends a line. An error's reply is its text. */
function clientOf(port: number, localAddress = "127.0.0.1") {
  class Connector {
    connect = async () => connect({ host: "127.0.0.1", port, localAddress });
    check = () => true;
    disconnect = () => redis.stream.destroy();
  }
  const redis: Redis = new Redis({ Connector: Connector as never, enableReadyCheck: false, disableClientInfo: true });
  onTestFinished(() => redis.disconnect());
  return <T = string>(line: string): Promise<T> =>
    redis.call(...(line.split(" ") as [string])).catch((error: Error) => error.message) as Promise<T>;
}

const fieldsOf = (pairs: readonly unknown[]): Record<string, unknown> =>
  Object.fromEntries(pairs.flatMap((name, i) => (i % 2 === 0 ? [[name, pairs[i + 1]]] : [])));

describe("without shards", () => {
  it("HELLO has the types that Lettuce's RedisHandshake casts to, and what it tries next may fail", async () => {
    using client = await TestConnection.open(portOf(primary));
    const [hello, ...rest] = await client.sendLine("hello 3; client maint_notifications on; ping");
    for (const field of [/id, :\d+/, /mode, \$10 standalone/, /version, \$\d \d+\.\d+\.\d+/, /role, \$6 master/])
      expect(hello).toMatch(field);
    expect(rest).toEqual([expect.stringMatching(/^-ERR /), "+PONG"]);
  });

  it("Lettuce's ReplicaTopologyProvider and RoleParser find each member from the other", async () => {
    const [atPrimary, atReplica] = [clientOf(portOf(primary)), clientOf(portOf(replica))];
    // It skips a line with any other character, such as an underscore.
    const [, line] = /^slave0:([a-z\d,=.:-]+)\r$/im.exec(await atPrimary("info replication")) ?? [];
    expect(line).toContain(`ip=127.0.0.1,port=${portOf(replica)},`);
    expect((await atReplica("info replication")).split("\r\n")).toEqual(
      expect.arrayContaining(["role:slave", "master_host:127.0.0.1", `master_port:${portOf(primary)}`]),
    );
    const state = expect.stringMatching(/^connect(ed)?$/);
    expect(await atReplica("role")).toEqual(["slave", "127.0.0.1", portOf(primary), state, expect.any(Number)]);
  });

  it("a lock of Redisson's CommandAsyncService is confirmed by as many replicas as INFO counts", async () => {
    const send = clientOf(portOf(primary));
    expect([await send("wait 0 0"), await send("waitaof 0 0 0")]).toEqual([expect.any(Number), expect.any(Array)]);
    expect(await send("info all")).toMatch(/^aof_enabled:1\r$.*^connected_slaves:1\r$/ms);
    await send("eval return(redis.call('hincrby',KEYS[1],'holder',1)) 1 lock");
    expect([await send("wait 1 30000"), await send("waitaof 1 1 30000")]).toEqual([1, [1, 1]]);
  });

  it("Redisson's SentinelConnectionManager finds a second Sentinel, and no replica that would refuse its reads", async () => {
    const send = clientOf(primary.replica.sentinel?.port as number);
    expect(await send("sentinel get-master-addr-by-name mymaster")).toEqual(["127.0.0.1", String(portOf(primary))]);
    expect((await send<string[][]>("sentinel sentinels mymaster")).map(fieldsOf)).toMatchObject([
      { ip: "127.0.0.1", port: String(replica.replica.sentinel?.port), flags: "sentinel" },
    ]);
    expect(await send("sentinel slaves mymaster")).toEqual([]);
  });

  it("a replica finishes the handshake of StackExchange.Redis' ServerEndPoint, and lets it notice a promotion", async () => {
    const longAfterStart = vi.spyOn(RoleHistory.prototype, "mayBeTakenForPrimary", "get").mockReturnValue(false);
    onTestFinished(() => longAfterStart.mockRestore());
    using client = await TestConnection.open(portOf(replica));
    const handshake = {
      "hello 2": /role, \$7 replica/,
      "client setinfo lib-name SE.Redis": /^\+OK/,
      "client id": /^:\d+/,
      "config get databases": /databases, \$2 16/,
      // It would take the server for a Sentinel or a cluster if these succeeded.
      "sentinel masters": /^-ERR/,
      "cluster nodes": /^-ERR/,
      "info replication": /role:slave/,
      "info server": /redis_mode:standalone/,
      "get __Booksleeve_TieBreak": /^-MOVED \d+ \S+:\d+$/,
      "echo tracer": /^\$6 tracer/,
    };
    expect(await client.sendLine(Object.keys(handshake).join("; "))).toEqual(
      Object.values(handshake).map((reply) => expect.stringMatching(reply)),
    );
    await callOn(primary, "FAILOVER");
    await client.closed();
    await findRoles();
  });
});

describe("with shards", () => {
  beforeAll(async () => {
    store.want(1);
    await store.balanced();
  });

  /** What Lettuce's ClusterPartitionParser, Redisson's ClusterNodesDecoder and StackExchange.Redis' ClusterNode all read. */
  const NODE =
    /^\w{40} (?<host>\S+):(?<port>\d+)@\d+(,(?<hostname>[^\s,]+))? (?<flags>\S+) (-|\w{40})( \d+){3} connected( [\d-]+)*$/;

  // Lettuce takes the hostname if there is one, StackExchange.Redis the address, and both compare MOVED's as text.
  it.for([
    ["127.0.0.1", "address"],
    ["127.0.0.2", "stable name"],
  ])("a client from %s learns only a member's %s", async ([from, kind], { skip }) => {
    skip(kind !== "address" && process.platform !== "linux", "there is only one loopback address");
    const send = clientOf(portOf(replica), from);
    const [host, port] = [kind === "address" ? "127.0.0.1" : `${primary.id}.invalid`, portOf(primary)];
    expect(await send("set a 1")).toBe(`MOVED 15495 ${host}:${port}`);
    const nodes = (await send("cluster nodes"))
      .trimEnd()
      .split("\n")
      .map((line) => NODE.exec(line)?.groups);
    expect(nodes).toMatchObject([{ host, port: String(port), flags: "master" }, { flags: "myself,slave" }]);
    const [[, , [slotsHost, , , metadata]]] =
      await send<[[number, number, [string, number, string, string[]]]]>("cluster slots");
    const [[, , , [first]]] = await send<[[string, number[], string, [unknown[]]]]>("cluster shards");
    const { ip, endpoint, hostname } = fieldsOf(first);
    const names = [nodes[0]?.hostname, slotsHost, fieldsOf(metadata).hostname, ip, endpoint, hostname];
    expect(new Set(names.filter(Boolean))).toEqual(new Set([host]));
  });

  it("a replica serves Redisson, whose ClusterConnectionManager reads there by default", async () => {
    await callOn(primary, "SET", "a", "1");
    const send = clientOf(portOf(replica));
    expect([await send("client capa REDIRECT"), await send("readonly")]).toEqual(["OK", "OK"]);
    await expect.poll(() => send("get a")).toBe("1");
    expect(await send("info replication")).toContain("master_link_status:up");
    expect(await send("eval return(redis.call('get',KEYS[1])) 1 a")).toBe(`MOVED 15495 127.0.0.1:${portOf(primary)}`);
  });

  it("a switchover answers a waiting write with MOVED, since Lettuce's ClusterCommand does not retry CLUSTERDOWN", async () => {
    using client = await TestConnection.open(portOf(primary));
    const switchover = callOn(primary, "FAILOVER");
    // Each WAIT ends a group of writes, so some are left when the role changes.
    const write = () => client.sendLine(Array(200).fill("incr a; wait 0 0").join("; "));
    let refusals: string[] = [];
    while (refusals.length === 0 && !client.isClosed)
      refusals = (await write()).filter((reply) => /^-(?!ERR WAIT)/.test(reply));
    await switchover;
    expect(new Set(refusals)).toEqual(new Set([`-MOVED 15495 127.0.0.1:${portOf(replica)}`]));
  });
});

it("a replica that has heard of its shard's slots, but not yet applied their entry, answers MOVED", async () => {
  await using lagging = await ShardedStore.create({ shards: 1, members: 2 });
  const leader = await lagging.primary(0);
  const follower = lagging.groups[0].members.find((member) => member !== leader);
  // It leaves all entries for later, as when its disk is behind.
  using _held = vi.spyOn(follower.replica.store, "apply").mockReturnValue([]);
  lagging.want(1);
  await lagging.balanced();
  expect(follower.replica.store.ownership.record).toBeUndefined();
  const send = clientOf(portOf(follower));
  const moved = `MOVED 15495 127.0.0.1:${portOf(leader)}`;
  expect([await send("set a 1"), await send("readonly"), await send("get a")]).toEqual([moved, "OK", moved]);
});
