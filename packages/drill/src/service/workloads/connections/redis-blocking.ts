/** Episodes about blocked clients: what waits behind them, what they leave behind, and whose turn it is. */
import { setTimeout as delay } from "node:timers/promises";
import { ANY, oneOf } from "../../../anomalies/differences.ts";
import { DrillError, isDrillError } from "../../../errors.ts";
import { type Episodes, PROBE_EVERY_MS } from "./dialog.ts";
import {
  DISCARD,
  ERROR,
  type Exchange,
  inMulti,
  type Peer,
  type RedisStage,
  UNBLOCKED,
  wordsOf,
} from "./redis-stage.ts";

interface Blocker {
  setUp?(key: string): string;
  /** With 0 seconds, it waits for ever. */
  block(key: string, other: string, seconds: number): string;
  fill(key: string, item: number): string;
  served(key: string, item: number): unknown;
  readonly waitsForBoth?: boolean;
}

const fill = (key: string, item: number): string => `RPUSH ${key} ${item}`;
const popped = { fill, served: (key: string, item: number) => [key, `${item}`], waitsForBoth: true };
const moved = { fill, served: (_: string, item: number) => `${item}` };

const BLOCKERS: readonly Blocker[] = [
  { ...popped, block: (key, other, seconds) => `BLPOP ${other} ${key} ${seconds}` },
  { ...popped, block: (key, other, seconds) => `BRPOP ${key} ${other} ${key} ${seconds}` },
  { ...moved, block: (key, other, seconds) => `BLMOVE ${key} ${other} LEFT RIGHT ${seconds}` },
  {
    block: (key, other, seconds) => `BZPOPMIN ${key} ${other} ${seconds}`,
    fill: (key, item) => `ZADD ${key} 1 ${item}`,
    served: (key, item) => [key, `${item}`, "1"],
    waitsForBoth: true,
  },
  {
    setUp: (key) => `XGROUP CREATE ${key} g 0 MKSTREAM`,
    block: (key, _, seconds) => `XREADGROUP GROUP g c COUNT 1 BLOCK ${1000 * seconds} STREAMS ${key} >`,
    fill: (key, item) => `XADD ${key} ${item}-1 f v`,
    served: (key, item) => [[key, [[`${item}-1`, ["f", "v"]]]]],
  },
];

const SHORT_SECONDS = 0.05;
const ANSWERS = { broken: "answered a plain command wrongly while a client was blocked" };
const WOKE_EARLY = { broken: "answered a blocked client that had no timeout, although there was nothing for it" };

/** A queue of a random type, and the client that fills it. */
async function openQueue(stage: RedisStage) {
  const blocker = stage.dialog.random.pick(BLOCKERS);
  const [[, producer], key, other] = [await stage.pair(), stage.key("queue"), stage.key("other")];
  if (blocker.setUp) await producer.say(ANSWERS, [blocker.setUp(key), "OK"]);
  let items = 0;
  return {
    blocker,
    producer,
    key,
    block: (seconds = 0): string => blocker.block(key, other, seconds),
    /** Resolves with the reply to the client that gets the item. */
    async fill(): Promise<unknown> {
      await producer.say(ANSWERS, [blocker.fill(key, ++items), ANY]);
      return blocker.served(key, items);
    },
    /** No client waits any more, so a new item must stay. `who` has waited before. */
    async expectNoWaiter(who: string): Promise<void> {
      const check = { kind: "lost-item", broken: `lost an acknowledged item to a blocked client that ${who}` };
      for (const [a, b] of blocker.waitsForBoth
        ? ([
            [key, other],
            [other, key],
          ] as const)
        : [[key, other] as const]) {
        await producer.say(ANSWERS, [blocker.fill(a, ++items), ANY]);
        await producer.say(check, [blocker.block(a, b, SHORT_SECONDS), blocker.served(a, items)]);
      }
    },
  };
}

/** These never answer a command that has arrived in two parts behind a blocked one. */
const STALLING_VERSIONS = /^valkey_version:9\.[01]\.\S*/m;

async function behindBlocked(stage: RedisStage): Promise<void> {
  const version = STALLING_VERSIONS.exec(await stage.serverInfo())?.[0].replace("_version:", " ");
  if (version) throw new DrillError("impossible", `${version} has a known bug, and may not answer`);
  const { random } = stage.dialog;
  const [queue, client, counter] = [await openQueue(stage), await stage.peer("A"), stage.key("n")];
  const { producer, key } = queue;
  const ending = stage.dialog.variant(["was served", "had timed out", "was unblocked"] as const);
  const check = { broken: `did not go on in order with the pipeline of a blocked client that ${ending}` };
  let count = 1;
  const behind = (): Exchange[] =>
    Array.from({ length: random.pick([0, 1, 3, 3, 30]) }, () =>
      random.chance(0.2) ? ["GET", ERROR] : [`INCR ${counter}`, ++count],
    );
  const [first, block, later] = [
    [`INCR ${counter}`, 1] as const,
    queue.block(ending === "had timed out" ? SHORT_SECONDS : 0),
    behind(),
  ];
  client.send(first, [block, ANY], ...later);
  await client.read({ broken: "held back a reply, because a later command of the pipeline blocked" }, first);
  let reply: unknown = null;
  if (ending !== "had timed out") {
    await client.awaitBlocked(WOKE_EARLY, block);
    const more = behind();
    if (more.length > 0) client.send(...more);
    later.push(...more);
    if (queue.blocker.fill === fill) await producer.say(ANSWERS, ...decoys(key));
    await stage.dialog.linger();
    await producer.say({ broken: "ran a command that was pipelined behind a blocked one" }, [`GET ${counter}`, "1"]);
    await client.expectNothing(WOKE_EARLY, block);
    reply = ending === "was served" ? await queue.fill() : random.pick([null, UNBLOCKED]);
    if (ending === "was unblocked")
      await producer.say(check, [`CLIENT UNBLOCK ${client.id} ${reply ? "ERROR" : "TIMEOUT"}`, 1]);
  }
  await client.read(check, [block, reply], ...later);
  await queue.expectNoWaiter(ending);
  await client.say(check, [`INCR ${counter}`, count + 1]);
}

/** None of these leaves anything for a client that is blocked on the list. */
const decoys = (key: string): Exchange[] => [
  ...inMulti([`RPUSH ${key} 0`, `DEL ${key}`], ["EXEC", [1, 1]]),
  ...inMulti([`RPUSH ${key} 0`], DISCARD),
  [`SET ${key} 0`, "OK"],
  [`DEL ${key}`, 1],
];

const LEAVINGS: Readonly<Record<string, (leaver: Peer, producer: Peer) => unknown>> = {
  "had hung up": ({ wire }) => wire.hangUp(),
  "had closed its side of the connection": ({ wire }) => wire.end(),
  "was ended by CLIENT KILL": ({ id }, producer) => producer.say(ANSWERS, [`CLIENT KILL ID ${id}`, 1]),
};

async function blockedLeave(stage: RedisStage): Promise<void> {
  const { random } = stage.dialog;
  const [queue, counter] = [await openQueue(stage), stage.key("n")];
  const names = ["A", "C", "D"].slice(0, 1 + random.int(3));
  const [leaving, [how, leave]] = [random.pick(names), stage.dialog.variant(Object.entries(LEAVINGS))];
  const waiters: Peer[] = [];
  for (const name of names) {
    const waiter = await stage.peer(name);
    waiter.send([queue.block(), ANY]);
    await waiter.awaitBlocked(WOKE_EARLY, queue.block());
    if (name !== leaving) waiters.push(waiter);
  }
  const leaver = await stage.peer(leaving);
  // With so much behind it, a server may stop reading, and then miss the end.
  const behind = random.pick<Exchange[]>([
    [],
    [[`INCR ${counter}`]],
    [[`INCR ${counter}`], [["ECHO", "x".repeat(100_000)]]],
  ]);
  if (behind.length > 0) leaver.send(...behind);
  await stage.dialog.linger();
  await leaver.expectNothing(WOKE_EARLY, queue.block());
  stage.note(`# client ${leaving} ${how}`);
  await leave(leaver, queue.producer);
  await leaver.awaitGone(`kept a blocked client that ${how}, and would give it the next item`);
  const check = { broken: `did not give the next item to the client that had waited longest, after one that ${how}` };
  for (const waiter of waiters) await waiter.read(check, [queue.block(), await queue.fill()]);
  await queue.expectNoWaiter(how);
  await queue.producer.say({ broken: `ran a command behind the blocked one of a client that ${how}` }, [
    `INCR ${counter}`,
    1,
  ]);
}

const FIRST_TIMEOUT_MS = 150;

/** A worker's loop: nothing of one wait may reach into the next. */
async function blockAgain(stage: RedisStage): Promise<void> {
  const [queue, client] = [await openQueue(stage), await stage.peer("A")];
  const check = { broken: "did not serve a client that blocked again on the same connection" };
  const first = queue.block(FIRST_TIMEOUT_MS / 1000);
  client.send([first, ANY]);
  await delay(stage.dialog.random.pick([10, 10, FIRST_TIMEOUT_MS]));
  const served = await queue.fill();
  if ((await client.expect(check, first, oneOf(served, null))) === null) {
    const lost = { kind: "lost-item", broken: "lost an acknowledged item to a blocked client that had timed out" };
    await client.say(lost, [first, served]);
  }
  client.send([queue.block(), ANY]);
  await client.awaitBlocked(WOKE_EARLY, queue.block());
  await delay(FIRST_TIMEOUT_MS);
  await client.expectNothing({ broken: "ended a client's wait with the timeout of its previous one" }, queue.block());
  await client.read(check, [queue.block(), await queue.fill()]);
}

/** A planned switchover may hold a client for ten seconds. */
const POLLS_AS_REPLICA = 30;

/** Such a client is no longer listed as blocked, so less time will do if it is. */
const POLLS_WHILE_LISTED = 3;

/** The member's role, and whether it lists that client as blocked, with no failover under way. */
async function poll(stage: RedisStage, client: { readonly id: string; readonly name: string } | undefined) {
  const asked = new AbortController();
  const ask = async (): Promise<string> => {
    const { call } = await stage.openWire(asked.signal);
    const listing = client && call("CLIENT", "LIST", "ID", client.id).catch(() => "");
    return (await Promise.all([listing, call("INFO", "replication")])).join("\n");
  };
  const text = await Promise.race([ask().catch(() => ""), delay(4 * PROBE_EVERY_MS, "", { ref: false })]);
  asked.abort();
  const isListed = client !== undefined && new RegExp(` name=${client.name} .*flags=\\w*b`).test(text);
  return { role: /^role:(\w+)/m.exec(text)?.[1], isListed: isListed && !/failover_state:(?!no-failover)/.test(text) };
}

/** Redis ends the waits at a primary that becomes a replica. Otherwise a worker would wait there for ever. */
async function blockedThroughFailover(stage: RedisStage): Promise<void> {
  const { dialog, control } = stage;
  const [key, other] = [dialog.key("queue"), dialog.key("other")];
  const blocker = dialog.random.pick(BLOCKERS.filter(({ waitsForBoth }) => waitsForBoth));
  const block = blocker.block(key, other, 0);
  const name = `drill-${dialog.input.seed}`;
  const client = await Promise.all([control("CLIENT", "ID"), control("CLIENT", "SETNAME", name)]).then(
    ([id]) => ({ id: String(id), name }),
    () => undefined,
  );
  stage.note(block);
  let isOver = false;
  const reply = control(...wordsOf(block)).catch((error: unknown) =>
    isDrillError(error, "impossible") ? error : "released",
  );
  const over = reply.then(() => {
    isOver = true;
  });
  for (let [polls, listed] = [0, 0]; !isOver && !dialog.timeUp.aborted;) {
    await Promise.race([over, delay(PROBE_EVERY_MS)]);
    const { role, isListed } = isOver ? { role: undefined, isListed: false } : await poll(stage, client);
    listed = role === "slave" && isListed ? listed + 1 : 0;
    polls = role === "master" ? 0 : polls + Number(role === "slave");
    // If the member has lost the connection without a word, this shows it.
    if (role === "slave" && polls === POLLS_AS_REPLICA / 2) control("PING").catch(() => {});
    const check = { kind: "stuck-client", broken: "kept a client blocked after it had become a replica" };
    if ((polls >= POLLS_AS_REPLICA || listed >= POLLS_WHILE_LISTED) && !isOver)
      dialog.expect(check, `the reply to ${block}`, "an error", `missing after ${polls} answers with role:slave`);
  }
  if (!isOver) await (await stage.openWire()).call(...wordsOf(blocker.fill(key, 1)));
  const found = await reply;
  if (found instanceof Error) throw found;
  dialog.expect(WOKE_EARLY, `the reply to ${block}`, oneOf("released", blocker.served(key, 1)), found);
}

export const BLOCKING_EPISODES: Episodes<RedisStage> = {
  "commands behind a blocked one": { weight: 7, lingers: true, play: behindBlocked },
  "blocked clients that leave": { weight: 6, lingers: true, play: blockedLeave },
  "blocking again": { weight: 2, play: blockAgain },
  "blocking through a failover": { weight: 0, play: blockedThroughFailover },
};
