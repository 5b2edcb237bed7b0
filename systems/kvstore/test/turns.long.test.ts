/** Work that lets other clients be served in between. Most tests end every turn at once, so that no time matters. */
import { afterEach, expect, it, vi } from "vitest";
import { cpuTime } from "../src/cpu-time.ts";
import { User } from "../src/server/acl/user.ts";
import { LongReads } from "../src/server/reads/long-reads.ts";
import { ScriptCache } from "../src/server/scripts/cache.ts";
import { LongScript } from "../src/server/scripts/long-script.ts";
import { Channels } from "../src/server/session/channels.ts";
import { Session } from "../src/server/session/session.ts";
import { LongWrites } from "../src/server/writes/long-writes.ts";
import { mapInTurns, Turn } from "../src/turns.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";
import { TestConnection } from "./support/test-connection.ts";

const solo = sharedSolo();

afterEach(() => void vi.restoreAllMocks());

const endEveryTurn = () => vi.spyOn(Turn.prototype, "isOver").mockReturnValue(true);
const sendLines = (...lines: string[]) => send(solo.server.port, ...lines.map(wordsOf));

/** Notes each published message, and whether the event loop has gone round since the one before. */
function watchMessages(): string[] {
  const seen: string[] = [];
  const { publish } = Channels.prototype;
  vi.spyOn(Channels.prototype, "publish").mockImplementation(function (this: Channels, kind, name, message) {
    seen.push(String(message));
    setImmediate(() => seen.push("others"));
    return publish.call(this, kind, name, message);
  });
  return seen;
}

it("mapInTurns finishes synchronously unless it uses up its slice of CPU time", async () => {
  const usage = vi.spyOn(cpuTime, "now").mockReturnValue(0);
  let now = 0;
  vi.spyOn(performance, "now").mockImplementation(() => (now += 1000));
  expect(mapInTurns([1, 2, 3], (n) => 2 * n)).toEqual([2, 4, 6]);
  usage.mockImplementation(() => 1000 * usage.mock.calls.length);
  await expect(mapInTurns([1, 2, 3], (n) => 2 * n)).resolves.toEqual([2, 4, 6]);
});

it.each(["get a", "set a 1", 'eval "return 1" 0'])(
  "a long transaction with %s yields to other clients between its PUBLISH commands",
  async (line) => {
    endEveryTurn();
    const seen = watchMessages();
    const replies = await sendLines("multi", "publish c 1", line, "publish c 2", "echo last", "exec");
    expect(replies.at(-1)).toMatch(/:0, .*, :0, \$4 last/);
    expect(seen.slice(0, 3)).toEqual(["1", "others", "2"]);
  },
);

it("two scripts publish their messages in order, even if the first yields to other clients", async () => {
  endEveryTurn();
  const seen = watchMessages();
  const script = (name: string) => `eval "for i=1,3 do redis.call('publish','c','${name}'..i) end" 0`;
  await sendLines(script("a"), script("b"));
  expect(seen.filter((one) => one !== "others")).toEqual(["a1", "a2", "a3", "b1", "b2", "b3"]);
  expect(seen[1]).toBe("others");
});

it("a slow pipeline of PUBLISH commands yields to other clients", async () => {
  let now = performance.now();
  vi.spyOn(performance, "now").mockImplementation(() => (now += 100));
  const seen = watchMessages();
  await sendLines("publish c 1", "publish c 2");
  expect(seen.slice(0, 3)).toEqual(["1", "others", "2"]);
});

it("a transaction that yields reads one consistent state, and tracks the keys read after CLIENT TRACKING", async () => {
  using client = await TestConnection.open(solo.server.port);
  await client.sendLine("hello 3");
  await sendLines("set tracked old");
  endEveryTurn();
  const lines = ["multi", "publish c 1", "get tracked", "client tracking on", "publish c 2", "get tracked"];
  for (const line of lines) await client.sendLine(line);
  let written: Promise<unknown> | undefined;
  vi.spyOn(Channels.prototype, "publish").mockImplementation(() => {
    written ??= sendLines("set tracked new");
    return 0;
  });
  const heard = await client.sendLine("exec");
  await written;
  heard.push(...(await client.sendLine("ping")));
  expect(heard[0]).toMatch(/\$3 old, \+OK, :0, \$3 old/);
  expect(heard.join()).toContain("invalidate");
});

it("a transaction's scripts run on worker threads only if one of them is slow, and their writes apply once", async () => {
  endEveryTurn();
  const threads = vi.spyOn(LongScript.prototype, "run");
  const timeSlice = vi.spyOn(LongScript.prototype, "timeSliceMs", "get").mockReturnValue(60_000);
  const increment = `eval "return redis.call('incr','n')" 0`;
  expect((await sendLines("multi", increment, increment, "exec")).at(-1)).toMatch(/:1, :2/);
  expect(threads).not.toHaveBeenCalled();
  timeSlice.mockReturnValue(0);
  const long = `eval "redis.call('incr','n') for i=1,3e6 do end return redis.call('get','n')" 0`;
  const replies = await sendLines("multi", increment, long, "exec", "get n");
  expect(replies.slice(-2)).toEqual([expect.stringMatching(/:3, \$1 4/), "$1 4"]);
  expect(threads).toHaveBeenCalledTimes(2);
});

it("a script that took long to compile starts no worker thread", async () => {
  const threads = vi.spyOn(LongScript.prototype, "run");
  vi.spyOn(LongScript.prototype, "timeSliceMs", "get").mockReturnValue(400);
  const { add } = ScriptCache.prototype;
  vi.spyOn(ScriptCache.prototype, "add").mockImplementation(function (this: ScriptCache, source) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 410);
    return add.call(this, source);
  });
  expect(await sendLines('eval "for i=1,2e5 do end return 1" 0')).toEqual([":1"]);
  expect(threads).not.toHaveBeenCalled();
});

it("a message that is published during a long SUBSCRIBE comes after all confirmations", async () => {
  endEveryTurn();
  const names = Array.from({ length: 1001 }, (_, i) => `c${i}`);
  const { subscribe } = Channels.prototype;
  let hasTurned = false;
  vi.spyOn(Channels.prototype, "subscribe").mockImplementation(function (this: Channels, session, kind, name) {
    if (String(name) === "c0") setImmediate(() => (hasTurned = true));
    if (String(name) === "c1" && hasTurned) this.publish("channel", Buffer.from("c0"), Buffer.from("early"));
    return subscribe.call(this, session, kind, name);
  });
  const replies = await send(solo.server.port, ["subscribe", ...names]);
  expect(replies.slice(1000)).toEqual([expect.stringContaining("c1000"), expect.stringContaining("early")]);
});

it("a client that is disconnected during its long transaction keeps no subscription", async () => {
  endEveryTurn();
  const seen = watchMessages();
  const { subscribe } = Channels.prototype;
  vi.spyOn(Channels.prototype, "subscribe").mockImplementation(function (this: Channels, session, kind, name) {
    session.server.connectionOf(session)?.destroy();
    return subscribe.call(this, session, kind, name);
  });
  const pings = Array<string>(10).fill("ping");
  using client = await TestConnection.open(solo.server.port);
  for (const line of ["multi", "subscribe first", ...pings, "subscribe kept", "publish c done", "exec"])
    client.send(line);
  await expect.poll(() => seen, { timeout: 20_000 }).toContain("done");
  expect(await sendLines("pubsub channels kept")).toEqual(["*0"]);
});

it("RESET ends very many subscriptions in time slices, and all of them before it replies", async () => {
  const channels = Array.from({ length: 1001 }, (_, i) => `r${i}`);
  endEveryTurn();
  const left: number[] = [];
  const { forget } = Channels.prototype;
  vi.spyOn(Channels.prototype, "forget").mockImplementation(function (this: Channels, session) {
    setImmediate(() => left.push(session.subscriptions.channel.size));
    return forget.call(this, session);
  });
  const replies = await send(solo.server.port, ["subscribe", ...channels], ["reset"], ["pubsub", "channels", "r*"]);
  expect(replies.slice(-2)).toEqual(["+RESET", "*0"]);
  expect(Math.max(...left)).toBe(1000);
});

it.each([
  [10_001, "incr paused", "$5 10001"],
  [10_001, "publish paused 1", "$-1"],
])("CLIENT PAUSE delays a transaction while EXEC is preparing its %i commands `%s`", async (count, line, after) => {
  await sendLines("del paused");
  endEveryTurn();
  const seen = watchMessages();
  const { run } = Session.prototype;
  vi.spyOn(Session.prototype, "run").mockImplementation(function (this: Session, kind, calls, answer) {
    if (this.lastCommand === "exec" && kind === "session") setImmediate(() => this.server.pause.begin("writes", 1e6));
    run.call(this, kind, calls, answer);
  });
  using client = await TestConnection.open(solo.server.port);
  for (const one of ["multi", ...Array<string>(count).fill(line), "exec"]) client.send(one);
  try {
    await expect.poll(() => sendLines("info clients").then(String)).toContain("blocked_clients:1");
    expect([await sendLines("get paused"), seen]).toEqual([["$-1"], []]);
  } finally {
    vi.restoreAllMocks();
    await sendLines("client unpause");
  }
  const replies = await client.sendLine("get paused");
  expect(replies.slice(-2)).toEqual([expect.stringMatching(`^\\*${count} `), after]);
});

it.each([
  ["alone", (line: string) => [line]],
  ["in a transaction", (line: string) => ["multi", line, "exec"]],
])("ACL commands on a user with 2,000 patterns yield to other clients, %s", async (_, around) => {
  const patterns = Array.from({ length: 2000 }, (_, i) => `~a:long:prefix:of:keys:${i}`).join(" ");
  await sendLines("acl deluser large");
  endEveryTurn();
  const { apply } = User.prototype;
  let [sinceTurn, most] = [0, 0];
  vi.spyOn(User.prototype, "apply").mockImplementation(function (this: User, rule) {
    if (sinceTurn++ === 0) setImmediate(() => (sinceTurn = 0));
    most = Math.max(most, sinceTurn);
    apply.call(this, rule);
  });
  const replyTo = async (line: string) => (await sendLines(...around(`acl ${line}`))).at(-1);
  expect(await replyTo(`setuser large ${patterns}`)).toContain("+OK");
  expect(await replyTo("setuser large ~lost wrong")).toContain("modifier 'wrong': Syntax error");
  expect(await replyTo("setuser large ~last")).toContain("+OK");
  expect(await replyTo("getuser large")).toContain(`${patterns} ~last`);
  expect(await replyTo("list")).toContain(`${patterns} ~last`);
  expect(most).toBeGreaterThan(0);
  expect(most).toBeLessThan(500);
});

it.each(["set a 1", 'eval "return 1" 0'])("a time-sliced WATCH aborts %s if its last key changes", async (line) => {
  endEveryTurn();
  const transaction = ["multi", line, "exec"];
  expect((await sendLines("watch w1 w2 w3", ...transaction)).at(-1)).toMatch(/^\*1 /);
  expect((await sendLines("watch w1 w2 w3", "incr w3", ...transaction)).at(-1)).toBe("*-1");
});

it.each([
  ["sunionstore union members", () => vi.spyOn(LongWrites.prototype, "attempt")],
  ["sintercard 3 members members members", () => vi.spyOn(LongReads.prototype, "run")],
])("%s moves to a worker thread once it exceeds its CPU time, even below the step limit", async (line, spy) => {
  await sendLines(`sadd members ${Array.from({ length: 2500 }, (_, i) => `m${i}`).join(" ")}`);
  const attempt = spy();
  const usage = vi.spyOn(cpuTime, "now").mockReturnValue(0);
  expect(await sendLines(line)).toEqual([":2500"]);
  expect(attempt).not.toHaveBeenCalled();
  usage.mockImplementation(() => 1000 * usage.mock.calls.length);
  expect(await sendLines(line)).toEqual([":2500"]);
  expect(attempt).toHaveBeenCalledOnce();
});

it("requests with very many arguments lose none when they are parsed and encoded in time slices", async () => {
  const keys = Array.from({ length: 60_000 }, (_, i) => `wide${i}`);
  await sendLines("mset wide0 a wide1024 b wide59999 c");
  const isOver = endEveryTurn();
  // A connection goes on reading only in a turn that is not over as it begins.
  const begun = new WeakSet<Turn>();
  isOver.mockImplementation(function (this: Turn) {
    return begun.has(this) || !begun.add(this);
  });
  const replies = await send(solo.server.port, ["exists", ...keys], ["del", ...keys], ["exists", "wide59999"]);
  expect(replies).toEqual([":3", ":3", ":0"]);
});

it("a read with very many arguments moves to a worker thread, even if it reads no data", async () => {
  const long = vi.spyOn(LongReads.prototype, "run");
  const wide = ["smismember", "absent", ...Array<string>(50_000).fill("m")];
  const replies = await send(solo.server.port, ["exists", "absent"], wide, ["get", "absent"]);
  expect(replies).toEqual([":0", expect.stringMatching(/^\*50000 \[:0, /), "$-1"]);
  expect(long).toHaveBeenCalledOnce();
});

/** Ends every turn, and calls `between` at the first one after a write with the word `first` was planned. */
function afterPlanningFirst(between: (session: Session) => void): void {
  const { refusal } = Session.prototype;
  let planner: Session | undefined;
  vi.spyOn(Session.prototype, "refusal").mockImplementation(function (this: Session, command, args, ...rest) {
    if (args.some((word) => String(word) === "first")) planner = this;
    return refusal.call(this, command, args, ...rest);
  });
  vi.spyOn(Turn.prototype, "isOver").mockImplementation(() => {
    if (planner) between(planner);
    planner = undefined;
    return true;
  });
}

it.each([
  ["ping", "$1 1"],
  ['eval "return 1" 0', "$-1"],
])("a transaction with %s stays atomic if the disk fills up while it yields", async (line, value) => {
  await sendLines("del first last");
  afterPlanningFirst(({ server }) => vi.spyOn(server.backend.disk, "refusal").mockReturnValue("the disk is full"));
  await sendLines("multi", line, "incr first", "incr last", "exec");
  expect(await sendLines("get first", "get last")).toEqual([value, value]);
});

it("all TTLs of a transaction count from the same time, even if it yields between commands", async () => {
  const later = Date.now() + 3000;
  afterPlanningFirst(({ server }) => vi.spyOn(server.backend.store, "timeMs", "get").mockReturnValueOnce(later));
  await sendLines("multi", "set first 1 px 500000", "set last 1 px 500000", "exec");
  const [first, last] = await sendLines("pexpiretime first", "pexpiretime last");
  expect(first).toMatch(/^:\d{13}$/);
  expect(last).toBe(first);
});

it("a transaction with FLUSHALL does not yield between being prepared and being proposed to the log", async () => {
  const between = vi.fn();
  const { commit } = Session.prototype;
  afterPlanningFirst(() => between("turn"));
  vi.spyOn(Session.prototype, "commit").mockImplementation(function (this: Session, ...all) {
    between("commit");
    return commit.apply(this, all);
  });
  await sendLines("multi", "flushall", "incr first", "incr last", "exec");
  expect(between.mock.calls[0]).toEqual(["commit"]);
});
