/** Plain clients in a planned switchover, behind a Service that goes on leading to the former primary. */
import { once } from "node:events";
import { connect } from "node:net";
import { until } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { Client, callOnce } from "../src/client/client.ts";
import { shaOf } from "../src/server/scripts/script.ts";
import { Drain } from "../src/server/switchover/drain.ts";
import { Tunnel } from "../src/server/switchover/tunnel.ts";
import { Group, type Member } from "./support/group.ts";
import { callOn } from "./support/shards.ts";
import { startSolo } from "./support/solo-server.ts";
import { TestConnection } from "./support/test-connection.ts";

async function startGroup(drainMs: number): Promise<Group> {
  const group = await Group.create();
  group.drainMs = drainMs;
  group.leaseMs = 6000;
  await Promise.all([0, 1, 2].map((n) => group.start(`kvstore-${n}`)));
  return group;
}

const connectTo = ({ replica }: Member) => TestConnection.open(replica.server.port);
const targetOf = ({ replica }: Member) => ({ host: "127.0.0.1", port: replica.server.port, timeoutMs: 50_000 });
const untilBlocked = (member: Member) =>
  until(async () => String(await callOn(member, "INFO", "clients")).includes("blocked_clients:1"));

/** Counts by every kind of write until `isDone`, or until the connection ends. Fails at any other reply. */
async function count(member: Member, key: string, isDone: () => boolean): Promise<number> {
  await using client = await Client.open(targetOf(member));
  const incr = ["INCR", key];
  const round = [
    incr,
    ["GET", key],
    ["EVAL", "return redis.call('INCR', KEYS[1])", "1", key],
    ["MULTI"],
    incr,
    ["EXEC"],
  ];
  for (let n = 0; ; n += 3) {
    const replies = isDone() ? undefined : await client.callEach(round).catch(() => undefined);
    if (!replies) return n;
    expect(replies).toMatchObject([n + 1, Buffer.from(`${n + 1}`), n + 2, { text: "OK" }, { text: "QUEUED" }, [n + 3]]);
  }
}

describe("while the former primary relays", () => {
  let group: Group;
  beforeAll(async () => {
    group = await startGroup(300_000);
  });
  afterAll(async () => {
    await Promise.all(group.members.map(({ replica }) => replica.server.stop()));
    await group[Symbol.asyncDispose]();
  });

  async function switchOver(): Promise<Member> {
    await callOn(await group.settled(), "FAILOVER");
    return group.settled();
  }

  it("writers keep their connections through three switchovers, and each write is made once", async () => {
    const first = await group.settled();
    const keys = ["a", "b", "c", "d"];
    const read = async () => ((await callOn(await group.settled(), "MGET", ...keys)) as Buffer[]).map(Number);
    let isDone = false;
    const counts = Promise.all(keys.map((key) => count(first, key, () => isDone)));
    for (let n = 0; n < 3; n++) {
      await switchOver();
      const before = await read();
      await until(async () => (await read()).every((value, at) => value > before[at] + 3));
    }
    isDone = true;
    expect(await counts).toEqual(await read());
  });

  it("a session keeps its user, database, protocol, name, scripts and open transaction", async () => {
    const first = await group.settled();
    await callOn(first, "ACL", "SETUSER", "ann", "on", ">secret", "~ann:*", "~own:*", "+@all");
    using client = await connectTo(first);
    await client.sendLine("hello 3 auth ann secret setname worker; select 2; eval return(7) 0");
    await client.sendLine("multi");
    await client.sendLine("hset ann:1 f v");
    await switchOver();
    expect(await client.sendLine("exec")).toEqual([expect.stringContaining(":1")]);
    const replies = await client.sendLine(`evalsha ${shaOf(Buffer.from("return(7)"))} 0; get bob:1; client info`);
    expect(replies.slice(0, 2)).toEqual([":7", "-NOPERM No permissions to access a key"]);
    expect(replies[2]).toMatch(/name=worker .*db=2 .*user=ann .*resp=3/);
  });

  it("EXEC fails if its keys were watched at the former primary", async () => {
    using client = await connectTo(await group.settled());
    await client.sendLine("watch watched");
    const second = await switchOver();
    await callOn(second, "SET", "watched", "1");
    await callOn(second, "DEL", "watched");
    expect((await client.sendLine("multi; set watched 2; exec")).at(-1)).toBe("*-1");
    expect(await client.sendLine("exists watched")).toEqual([":0"]);
  });

  it("blocked clients and subscribers go on waiting at the new primary", async () => {
    const first = await group.settled();
    using worker = await connectTo(first);
    using subscriber = await connectTo(first);
    await subscriber.sendLine("subscribe news");
    const popped = worker.sendLine("brpop jobs 0; llen jobs");
    await untilBlocked(first);
    const second = await switchOver();
    await untilBlocked(second);
    await callOn(second, "LPUSH", "jobs", "one", "two");
    expect(await popped).toEqual([expect.stringContaining("one"), ":1"]);
    expect(await callOn(second, "PUBLISH", "news", "extra")).toBe(1);
    expect((await subscriber.sendLine("ping"))[0]).toContain("extra");
  });

  it.each([
    { line: "brpop late 300", replies: ["*-1"], left: 1 },
    { line: "brpop late 300; brpop late 300", replies: ["*-1", expect.stringContaining("job")], left: 0 },
  ])("a pop whose timeout runs out during the switchover takes nothing: $line", async ({ line, replies, left }) => {
    const first = await group.settled();
    using worker = await connectTo(first);
    const popped = worker.sendLine(line);
    await untilBlocked(first);
    const add = vi.spyOn(Drain.prototype, "add").mockImplementationOnce(() => {});
    onTestFinished(() => add.mockRestore());
    const second = await switchOver();
    await until(() => add.mock.calls.length > 0);
    await callOn(second, "LPUSH", "late", "job");
    const [held] = add.mock.calls[0];
    held.session.client.blockedSince -= 300_000;
    add.mock.contexts[0].add(held);
    expect(await popped).toEqual(replies);
    expect(await callOn(second, "DEL", "late")).toBe(left);
  });

  it("a connection counts as a fetcher if it was blocked, or begins with a blocking command", async () => {
    const first = await group.settled();
    using blocked = await connectTo(first);
    blocked.send("client setname blocked; brpop none 0");
    await untilBlocked(first);
    const add = vi.spyOn(Drain.prototype, "add");
    onTestFinished(() => add.mockRestore());
    await switchOver();
    for (const command of ["blpop none 0.01", "lpop none"]) {
      using late = await connectTo(first);
      await late.sendLine(`client setname ${command.split(" ")[0]}; ${command}`);
    }
    const fetchers = add.mock.calls.flatMap(([{ session }]) => (session.client.isFetcher ? [session.name] : []));
    expect(fetchers).toEqual(["blocked", "blpop"]);
  });

  it("new clients are served, also with large values, while tools get MOVED and the true role", async () => {
    const first = await group.settled();
    const second = await switchOver();
    const value = Buffer.alloc(3_000_000, "0123456");
    await callOnce(targetOf(first), "SET", "large", value);
    expect(value.equals((await callOnce(targetOf(first), "GET", "large")) as Buffer)).toBe(true);
    const moved = `-MOVED 0 127.0.0.1:${second.replica.server.port}`;
    using tool = await connectTo(first);
    expect(await tool.sendLine("status; del large")).toEqual([expect.stringContaining('"role":"replica"'), moved]);
    using backup = await connectTo(first);
    expect(await backup.sendLine("role; del large; snapshot")).toEqual([expect.stringContaining("slave"), ":1", moved]);
  });

  it("a write is dropped if its client gives up while it is held", async () => {
    const first = await group.settled();
    await first.replica.server.switchover.around(async () => {
      const socket = connect(first.replica.server.port, "127.0.0.1");
      await once(
        socket.end("SET abandoned 1\r\n").on("error", () => {}),
        "finish",
      );
      // Each round trip lets the server read once more.
      for (let turn = 0; turn < 5; turn++) await callOn(first, "PING");
    }, "nobody");
    expect(await callOn(first, "DEL", "abandoned")).toBe(0);
  });

  it("a slow successor gets a few clients at a time, and none that has given up meanwhile", async () => {
    const first = await group.settled();
    const sockets = Array.from({ length: 20 }, () => connect(first.replica.server.port, "127.0.0.1"));
    const closed = sockets.map((socket) => once(socket.resume(), "close"));
    await Promise.all(sockets.map((socket) => once(socket, "connect")));
    onTestFinished(() => void vi.restoreAllMocks());
    const second = await switchOver();
    await callOnce(targetOf(first), "DEL", "paced");
    let answer = () => {};
    vi.spyOn(Tunnel.prototype, "roundTrip").mockReturnValueOnce(new Promise((resolve) => (answer = resolve)));
    for (const socket of sockets) socket.write("INCR paced\r\n");
    await Promise.race(sockets.map((socket) => once(socket, "data")));
    await Promise.all(sockets.map((socket) => once(socket.end(), "finish")));
    for (let turn = 0; turn < 5; turn++) await callOn(first, "PING");
    const now = performance.now.bind(performance);
    vi.spyOn(performance, "now").mockImplementationOnce(() => now() + 1000);
    answer();
    await Promise.all(closed);
    expect(Number(await callOn(second, "GET", "paced"))).toBeLessThanOrEqual(8);
  });

  it("a refused switchover lets the writers go on", async () => {
    const first = await group.settled();
    using client = await connectTo(first);
    const refused = first.replica.log.switchover("kvstore-9");
    const written = client.sendLine("set refused 1");
    await expect(refused).rejects.toThrow("not in sync");
    expect(await written).toEqual(["+OK"]);
  });

  it("clients are disconnected if the successor can't take them, as one of an earlier release", async () => {
    const first = await group.settled();
    for (const { replica } of group.members) replica.log.forwarding.onRequest = async (body) => JSON.parse(`${body}`);
    using client = await connectTo(first);
    await client.sendLine("get a");
    await switchOver();
    await client.closed();
  });
});

it("a stopping primary closes each connection between two commands, subscribers last, and pops nothing for a closed one", async () => {
  await using group = await startGroup(3000);
  const first = await group.settled();
  using idle = await connectTo(first);
  using worker = await connectTo(first);
  const popped = worker.sendLine("brpop jobs 0");
  await untilBlocked(first);
  using subscriber = await connectTo(first);
  await subscriber.sendLine("subscribe news");
  const wasWorkerFirst = subscriber.closed().then(() => worker.isClosed);
  const counted = count(first, "n", () => false);
  await first.replica.stop();
  await first.stop();
  const second = await group.settled();
  expect(second.id).toBe(`kvstore-${(Number(first.id.at(-1)) + 1) % 3}`);
  expect(Number(await callOn(second, "GET", "n"))).toBe(await counted);
  expect(await popped).toEqual(["closed"]);
  expect(await wasWorkerFirst).toBe(true);
  await idle.closed();
  await callOn(second, "LPUSH", "jobs", "one");
  expect(await callOn(second, "LLEN", "jobs")).toBe(1);

  // After a crash, too, the Service may still lead to it.
  using late = await connectTo(await group.start(first.id, { followsCrash: true }));
  expect(await late.sendLine("lpush jobs two")).toEqual([":2"]);
  await Promise.all(group.members.map(({ stop }) => stop()));
});

it("a primary that is about to be killed hands over without relaying, and leaves no write in doubt", async () => {
  await using group = await startGroup(300_000);
  const first = await group.settled();
  await using client = await Client.open(targetOf(first));
  let acknowledged = 0;
  const writing = (async () => {
    while (typeof (await client.callEach([["INCR", "n"]]).catch(() => []))[0] === "number") acknowledged++;
  })();
  await until(() => acknowledged > 10);
  const { switchover } = first.replica.server;
  const warmUp = vi.spyOn(switchover.tunnels, "warmUp");
  switchover.forgoRelay();
  await first.replica.stop();
  await first.stop();
  await writing;
  expect(warmUp).not.toHaveBeenCalled();
  expect(Number(await callOn(await group.settled(), "GET", "n"))).toBe(acknowledged);
  await Promise.all(group.members.map(({ stop }) => stop()));
});

it("without a primary, a member that the Service may lead to tells plain clients READONLY, and tools CLUSTERDOWN", async () => {
  await using solo = await startSolo({}, { mayBeTakenForPrimary: true });
  solo.log.become({ role: "replica", primary: undefined });
  using plain = await TestConnection.open(solo.server.port);
  expect((await plain.sendLine("set a 1"))[0]).toMatch(/^-READONLY /);
  await plain.closed();
  using tool = await TestConnection.open(solo.server.port);
  expect((await tool.sendLine("status; set a 1"))[1]).toMatch(/^-CLUSTERDOWN /);
});
