/** Sentinel's port of one member, whose role, peers and clock the tests set. */
import { once } from "node:events";
import { connect } from "node:net";
import { silentLogger } from "@coracle/pod";
import { until } from "@coracle/testing";
import { Redis } from "ioredis";
import { expect, it, onTestFinished, vi } from "vitest";
import { Client, formatReply } from "../src/client/client.ts";
import { locateInCluster } from "../src/node/addresses.ts";
import { itemsOf, type Reply } from "../src/reply.ts";
import type { Group } from "../src/sentinel/group.ts";
import { Sentinel, type SentinelOptions } from "../src/sentinel/sentinel.ts";
import { DOWN_AFTER_MS } from "../src/sentinel/view.ts";
import { resp, talk } from "./support/raw.ts";
import { soloLog } from "./support/solo-log.ts";
import { startSolo } from "./support/solo-server.ts";

const HOST = "127.0.0.1";
const ADDRESS = ["SENTINEL", "get-master-addr-by-name", "mymaster"];

const textOf = (reply: Reply): string => (Array.isArray(reply) ? reply.map(textOf).join(" ") : formatReply(reply));

async function start(options: Partial<SentinelOptions> = {}, group: Partial<Group> = {}) {
  const log = soloLog({ applied: () => ({ epoch: 1, index: 0 }) } as never);
  log.become({ id: "a", role: "replica", primary: "b", inSync: ["a", "b", "c"] });
  const state = {
    nowMs: 0,
    peers: ["a", "b", "c"].map((id) => ({ id, host: id, port: 1, ready: true })),
    changed() {},
  };
  const subscribe = (listener: () => void) => {
    state.changed = listener;
    return () => undefined;
  };
  const sentinel = new Sentinel({
    group: {
      ...{ masterName: "mymaster", log, peers: { peers: () => state.peers, subscribe }, replicasAnswerReads: true },
      locate: (id, port) => ({ host: `${id}.kv`, port: port === "client" ? 5555 : 26379 }),
      refusal: () => undefined,
      switchover: async () => undefined,
      ...group,
    },
    ...{ passwords: () => [], storePasswords: () => [], maxClients: 10, logger: silentLogger, now: () => state.nowMs },
    onDeniedLogIn: () => undefined,
    ...options,
  });
  await sentinel.start(HOST, 0);
  const open = () => Client.open({ host: HOST, port: sentinel.port, timeoutMs: 30_000 });
  const client = await open();
  const send = async (...words: string[]) => textOf(await client.call(...words));
  return { sentinel, log, state, client, open, call: send, [Symbol.asyncDispose]: () => sentinel.stop() };
}

it("Sentinel lists the primary, replicas and sentinels, with the first five fields in Redis' order", async () => {
  await using member = await start();
  expect(await member.call(...ADDRESS)).toBe("b.kv 5555");
  expect(await member.call("SENTINEL", "masters")).toMatch(
    /^name mymaster ip b.kv port 5555 runid {2}flags master .*config-epoch 1 num-slaves 2 num-other-sentinels 2 /,
  );
  const rows = async (what: string) =>
    itemsOf(await member.client.call("SENTINEL", what, "mymaster")).map((row) =>
      [3, 5, 9].map((i) => formatReply(row?.[i])).join(),
    );
  member.state.peers[2].ready = false;
  member.state.changed();
  expect(await rows("replicas")).toEqual(["a.kv,5555,slave", "c.kv,5555,s_down,slave"]);
  expect(await rows("sentinels")).toEqual(["b.kv,26379,sentinel", "c.kv,26379,s_down,sentinel"]);
  expect(await member.call("SENTINEL", "ckquorum", "mymaster")).toMatch(/^OK a can take over/);
  expect(await member.call("ROLE")).toBe("sentinel mymaster");
  expect(await member.call("INFO", "sentinel")).toContain(
    "name=mymaster,status=ok,address=b.kv:5555,slaves=2,sentinels=3",
  );
  expect(await talk(member.sentinel.port, "hello 3\r\nsentinel master mymaster\r\nquit\r\n")).toMatch(
    /^%6.*mode\r\n\$8\r\nsentinel.*%11\r\n\$4\r\nname/s,
  );
});

it("Sentinel lists no replicas that would refuse reads", async () => {
  await using member = await start({}, { replicasAnswerReads: false });
  expect(await member.client.call("SENTINEL", "slaves", "mymaster")).toEqual([]);
});

it("Sentinel refuses unknown master names, SENTINEL MONITOR and data commands", async () => {
  await using member = await start();
  expect(await member.client.call("SENTINEL", "get-master-addr-by-name", "other")).toBeNull();
  await expect(member.call("SENTINEL", "master", "other")).rejects.toThrow("No such master");
  await expect(member.call("SENTINEL", "monitor", "x", HOST, "1", "2")).rejects.toThrow(
    "kvstore has no SENTINEL MONITOR",
  );
  await expect(member.call("SENTINEL", "master")).rejects.toThrow("wrong number of arguments");
  await expect(member.call("GET", "x")).rejects.toThrow("unknown command 'GET' on Sentinel's port");
});

it("Sentinel reports no primary for a sharded store", async () => {
  await using member = await start({}, { refusal: () => "this store has shards" });
  await expect(member.call(...ADDRESS)).rejects.toThrow("this store has shards");
  expect(await member.call("INFO")).toContain("sentinel_masters:0");
});

it("Sentinel reports the last primary during an election, and none after DOWN_AFTER_MS without one", async () => {
  await using member = await start();
  member.log.become({ primary: undefined });
  expect(await member.call(...ADDRESS)).toBe("b.kv 5555");
  expect(await member.call("SENTINEL", "master", "mymaster")).toContain("flags master,failover_in_progress");
  member.state.nowMs += DOWN_AFTER_MS + 1;
  await expect(member.call(...ADDRESS)).rejects.toThrow(/^IDONTKNOW/);
  expect(await member.call("SENTINEL", "masters")).toContain("flags s_down,master");
  member.log.become({ primary: "c", staleMs: Number.POSITIVE_INFINITY });
  expect(await member.call(...ADDRESS)).toBe("c.kv 5555");
  member.state.nowMs += DOWN_AFTER_MS + 1;
  await expect(member.call(...ADDRESS)).rejects.toThrow(/^IDONTKNOW/);
  member.log.become({ staleMs: 100 });
  expect(await member.call(...ADDRESS)).toBe("c.kv 5555");
});

it("a primary that can't confirm its role does not report itself on the Sentinel port", async () => {
  await using member = await start();
  member.log.become({ role: "primary", primary: "a" });
  member.log.canRead = () => false;
  expect(await member.call(...ADDRESS)).toBe("a.kv 5555");
  member.log.readBarrier = () => Promise.reject(new RangeError("cut off"));
  await expect(member.call(...ADDRESS)).rejects.toThrow(/^IDONTKNOW/);
});

it("Sentinel publishes +switch-master for a new primary, and +sdown for members that leave", async () => {
  await using member = await start();
  await using byPattern = await member.open();
  await member.call("SUBSCRIBE", "+switch-master");
  await byPattern.call("PSUBSCRIBE", "+s[ld]*");
  member.log.become({ primary: undefined });
  member.log.become({ primary: "c", epoch: 2 });
  member.state.peers.splice(1, 1);
  member.state.changed();
  expect(textOf(await member.client.next())).toBe("message +switch-master mymaster b.kv 5555 c.kv 5555");
  for (const event of ["+slave slave a.kv:5555 a.kv", "+slave slave b.kv:5555 b.kv", "+sdown slave b.kv:5555 b.kv"])
    expect(textOf(await byPattern.next())).toBe(`pmessage +s[ld]* ${event} 5555 @ mymaster c.kv 5555`);
  expect(textOf(await byPattern.next())).toMatch(/ \+sdown sentinel \w{40} b.kv 26379 @ mymaster c.kv 5555$/);
  expect(await member.call("PING")).toBe("pong ");
});

it("Sentinel without a password answers anyone, but fails over only with the store's password", async () => {
  const switchover = vi.fn(async () => undefined);
  await using member = await start({ storePasswords: () => ["store"] }, { switchover });
  expect(await member.call(...ADDRESS)).toBe("b.kv 5555");
  await expect(member.call("AUTH", "guess")).rejects.toThrow(/^WRONGPASS/);
  await expect(member.call("SENTINEL", "failover", "mymaster")).rejects.toThrow(/^NOAUTH/);
  expect(switchover).not.toHaveBeenCalled();
  await member.call("AUTH", "default", "store");
  expect(await member.call("SENTINEL", "failover", "mymaster")).toBe("OK");
  switchover.mockRejectedValue(new RangeError("nobody is in sync"));
  await expect(member.call("SENTINEL", "failover", "mymaster")).rejects.toThrow("NOGOODSLAVE nobody is in sync");
});

it("Sentinel with a password requires AUTH, and evicts unauthenticated clients to admit others", async () => {
  await using member = await start({ passwords: () => ["own"], maxClients: 2 });
  for (const words of [ADDRESS, ["SUBSCRIBE", "x"], ["INFO"], ["HELLO", "2"]])
    await expect(member.call(...words)).rejects.toThrow(/^NOAUTH/);
  await member.call("HELLO", "2", "AUTH", "default", "own");
  const stranger = connect(member.sentinel.port, HOST).resume();
  const closed = once(stranger, "close");
  await until(() => member.sentinel.clients === 2);
  await using third = await member.open();
  await third.call("AUTH", "own");
  await closed;
  expect(await talk(member.sentinel.port)).toBe("-ERR max number of clients reached\r\n");
  expect(await member.call(...ADDRESS)).toBe("b.kv 5555");
});

it("Sentinel closes connections with HTTP or oversized requests, and limits subscriptions", async () => {
  const switchover = vi.fn(async () => undefined);
  await using member = await start({}, { switchover });
  await talk(member.sentinel.port, "POST / HTTP/1.1\r\nHost: x\r\n\r\nSENTINEL failover mymaster\r\n");
  expect(switchover).not.toHaveBeenCalled();
  expect(await talk(member.sentinel.port, "*1\r\n$5000\r\n")).toMatch(/^-ERR Protocol error/);
  const many = Array.from({ length: 65 }, (_, i) => resp("SUBSCRIBE", `c${i}`));
  expect(await talk(member.sentinel.port, Buffer.concat([...many, resp("QUIT")]))).toMatch(
    /:64\r\n-ERR too many.*\r\n\+OK/,
  );
});

it("Sentinel answers all short combinations of commands and arguments without an internal error", async () => {
  const error = vi.fn();
  await using member = await start({ logger: { error } });
  const names = [
    "sentinel",
    "auth",
    "hello",
    "client",
    "info",
    "role",
    "ping",
    "psubscribe",
    "unsubscribe",
    "toString",
  ];
  const words = ["", "2", "auth", "setname", "master", "failover", "help", "mymaster", "__proto__", "[\r\n"];
  const tails = [[], ...words.flatMap((first) => [[first], ...words.map((second) => [first, second])])];
  const requests = names.flatMap((name) => tails.map((tail) => resp(name, ...tail)));
  expect(await talk(member.sentinel.port, Buffer.concat([...requests, resp("QUIT")]))).toMatch(/\r\n\+OK\r\n$/);
  expect(error).not.toHaveBeenCalled();
});

it("Sentinel gives out DNS names, but IP addresses to a local client of the embedded cluster", () => {
  const at = (host: string, address: string, annotations = {}) => {
    const locate = locateInCluster(
      (id) => `${id}.kv:5555`,
      26379,
      () => [{ id: "a", host, annotations }],
    );
    const found = (["client", "sentinel"] as const).map((port) => locate("a", port, { address, reachedHost: host }));
    return found.map((one) => one && `${one.host}:${one.port}`);
  };
  const withOneAddress = { "coracle.dev/announce-address": "127.0.0.1:4000" };
  expect(at("127.10.16.1", HOST)).toEqual(["127.10.16.1:5555", "127.10.16.1:26379"]);
  expect(at("127.10.16.1", HOST, withOneAddress)).toEqual(["127.0.0.1:4000", undefined]);
  expect(at("127.10.16.1", "127.10.16.9", withOneAddress)).toEqual(["a.kv:5555", "a.kv:26379"]);
  expect(at("10.0.0.1", HOST)).toEqual(["a.kv:5555", "a.kv:26379"]);
});

it("Sentinel at its client limit evicts non-subscribers first, then the newest subscriber", async () => {
  await using member = await start({ maxClients: 2 });
  await member.call("SUBSCRIBE", "+switch-master");
  await using idle = await member.open();
  await idle.call("PING");
  await using late = await member.open();
  await late.call("SUBSCRIBE", "+switch-master");
  await expect(idle.next()).rejects.toThrow("closed the connection");
  await using asking = await member.open();
  expect(textOf(await asking.call(...ADDRESS))).toBe("b.kv 5555");
  await expect(late.next()).rejects.toThrow("closed the connection");
  member.log.become({ primary: "c" });
  expect(textOf(await member.client.next())).toMatch(/^message \+switch-master/);
});

/** ioredis with its failover detector, connected to "b". Both servers take themselves for the primary. */
async function startWithDetector() {
  const servers = { b: await startSolo(), c: await startSolo() };
  const member = await start({}, { locate: (id) => ({ host: HOST, port: servers[id]?.server.port ?? 0 }) });
  const sentinels = [{ host: HOST, port: member.sentinel.port }];
  const redis = new Redis({ name: "mymaster", sentinels, updateSentinels: false, failoverDetector: true });
  onTestFinished(async () => {
    redis.disconnect();
    for (const one of [member, servers.b, servers.c]) await one[Symbol.asyncDispose]();
  });
  /** Unlike `once`, this does not reject on the event `error`. */
  const event = (name: string) => new Promise((resolve) => redis.once(name, resolve));
  await Promise.all([event("failoverSubscribed"), event("ready")]);
  return { ...servers, redis, event, switchPrimary: () => member.log.become({ primary: "c", epoch: 2 }) };
}

it("ioredis with failoverDetector leaves a primary that keeps its connections open, on +switch-master", async () => {
  const { c, redis, event, switchPrimary } = await startWithDetector();
  switchPrimary();
  await event("ready");
  expect(redis.stream.remotePort).toBe(c.server.port);
});

// ioredis 5.11 ends for good here, of which the guide warns.
it("ioredis with failoverDetector finds the new primary if +switch-master arrives while it connects", async () => {
  const { b, c, redis, event, switchPrimary } = await startWithDetector();
  const errors: Error[] = [];
  redis.on("error", (error) => errors.push(error)).once("connecting", switchPrimary);
  b.server.retireClients();
  await Promise.race([event("ready"), event("end")]);
  expect(redis.status).toBe("ready");
  expect(errors).toEqual([]);
  expect(redis.stream.remotePort).toBe(c.server.port);
});

it("a public address needs a password for Sentinel, even where other clients don't", async () => {
  let passwords: string[] = [];
  await using member = await start({ isTrusted: () => false, storePasswords: () => passwords });
  const ask = (...words: string[]) => talk(member.sentinel.port, resp(...words), resp(...ADDRESS), resp("QUIT"));
  expect(await ask("AUTH", "x")).toMatch(/^(-DENIED .*\r\n){2}/);
  passwords = ["secret"];
  expect(await ask("PING")).toMatch(/^(-NOAUTH .*\r\n){2}/);
  expect(await ask("AUTH", "secret")).toContain("b.kv");
});
