/** What happens to commands while their slot is frozen. The test decides when a handover begins and how it ends. */
import { until } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { slotOf } from "../src/shards/slot.ts";
import type { Route, Shards } from "../src/shards/types.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { type SoloServer, startSolo } from "./support/solo-server.ts";

const SLOT = slotOf(Buffer.from("a"));
const MOVED = `-MOVED ${SLOT} other.example:5555`;
const ENDPOINT = { host: "other.example", port: 5555 };
const OTHER = { id: "other", client: ENDPOINT, hostname: undefined, bus: ENDPOINT, isReady: true };

let solo: SoloServer;
let stage: "serve" | "frozen" | "moved";
let onChange: () => void;
/** How often the server has been told to wait. */
let waits: number;

function route(slot: number, isWrite: boolean): Route {
  if (slot === SLOT && stage === "moved") return { kind: "moved", shard: 1 };
  if (slot !== SLOT || stage === "serve" || !isWrite) return { kind: "serve" };
  waits++;
  return { kind: "wait" };
}

beforeEach(async () => {
  [stage, waits] = ["serve", 0];
  const shards = {
    isOn: true,
    route,
    get isHandingOver() {
      return stage === "frozen";
    },
    topology: { shard: 0, groups: () => [{ shard: 1, primary: OTHER.id, members: [OTHER] }] },
    subscribe: (listener: () => void) => {
      onChange = listener;
    },
    onSlotsLeft: () => {},
    bus: { onMessage: () => {} },
  };
  solo = await startSolo({}, { shards: shards as unknown as Shards });
});
afterEach(() => solo[Symbol.asyncDispose]());

const run = (...lines: string[]): Promise<string[]> => send(solo.server.port, ...lines.map(wordsOf));

function become(next: typeof stage): void {
  stage = next;
  onChange();
}

it.each([
  ["serve", ":1"],
  ["moved", MOVED],
] as const)(
  "a write to a slot frozen for migration waits until its route is %s, while reads and other slots continue",
  async (end, answer) => {
    become("frozen");
    const written = run("incr b", "incr a", "incr b");
    await until(async () => (await run("get b"))[0] === "$1 1");
    expect(await run("get a", "incr c")).toEqual(["$-1", ":1"]);
    become(end);
    expect(await written).toEqual([":1", answer, ":2"]);
  },
);

const WRITES = [["incr a"], ["multi", "incr a", "exec"], [`eval "return redis.call('incr', KEYS[1])" 1 a`]];

it.each(WRITES.flatMap((lines) => [[lines, "serve"] as const, [lines, "moved"] as const]))(
  "the queued write %j waits if its slot is frozen for migration, until its route is %s",
  async (lines, end) => {
    const { propose } = solo.log;
    let endRound: (() => void) | undefined;
    vi.spyOn(solo.log, "propose").mockImplementationOnce(async (...args) => {
      await new Promise<void>((resolve) => {
        endRound = resolve;
      });
      return propose(...args);
    });
    const before = run("incr b");
    await until(() => endRound);
    const { commands } = solo.server.stats;
    const written = run(...lines);
    await until(() => solo.server.stats.commands >= commands + lines.length);
    become("frozen");
    endRound?.();
    await before;
    await until(() => waits > 0);
    expect(await run("incr c", "get a")).toEqual([":1", "$-1"]);
    become(end);
    expect((await written).at(-1)).toMatch(end === "serve" ? ":1" : MOVED);
  },
);

it.each([
  ["serve", [":1", "$1 1", ":1", "$1 1", ":2"]],
  ["moved", [":1", "$1 1", MOVED, MOVED, ":2"]],
] as const)("a pipeline of writes and reads stops at a frozen slot, until its route is %s", async (end, replies) => {
  become("frozen");
  const written = run("incr b", "get b", "incr a", "get a", "incr b");
  await until(async () => (await run("get b"))[0] !== "$-1");
  expect(await run("get a", "get b")).toEqual(["$-1", "$1 1"]);
  become(end);
  expect(await written).toEqual(replies);
});
