import { Random } from "@coracle/sim";
import { describe, expect, it } from "vitest";
import { Ledger, NOTHING } from "../../bench/lifetime/steps/ledger.ts";
import { checkSequence, drawSequence, formatSequence, parseSequence } from "../../bench/lifetime/steps/sequence.ts";
import { STORES } from "../../bench/lifetime/steps/stores.ts";
import { drawSwarm, swarmWeightOf, TOPICS } from "../../bench/lifetime/steps/swarm.ts";
import { STEPS } from "../../bench/lifetime/steps/table.ts";

const MINUTE = 60_000;

/** Writes `a` and `b` in minutes 1 and 2, overwrites `a` in minute 3, deletes `b` in minute 4, and writes `c` in minute 8. */
function ledgerWithWrites() {
  const ledger = new Ledger();
  const writes = { 1: ["a", "old"], 2: ["b", "old"], 3: ["a", "new"], 4: ["b", undefined], 8: ["c", "new"] };
  for (const [minute, [key, value]] of Object.entries(writes))
    ledger.addWrite({ key, value, fromMs: minute * MINUTE, toMs: minute * MINUTE + 10, isAcknowledged: true });
  return ledger;
}

const wrongKeys = (ledger, content, minute = 10) =>
  ledger.compare(new Map(Object.entries(content)), ledger.at(minute * MINUTE)).map(({ key }) => key);

const restoreTo = (ledger, minute) => ({
  fromMs: 5 * MINUTE,
  toMs: 6 * MINUTE,
  targets: ledger.at(minute * MINUTE),
  isCertain: true,
});

describe("the ledger", () => {
  it.each([
    ["nothing in the last values", { a: "new", c: "new" }, []],
    ["a key that is lost", { a: "new" }, ["c"]],
    ["an overwrite that is lost", { a: "old", c: "new" }, ["a"]],
    ["a deletion that is lost", { a: "new", b: "old", c: "new" }, ["b"]],
    ["a key that nobody has written", { a: "new", c: "new", d: "new" }, ["d"]],
  ])("finds %s", (_, content, wrong) => {
    expect(wrongKeys(ledgerWithWrites(), content)).toEqual(wrong);
  });

  it("allows either outcome of a write without an answer, until a later check has seen one", () => {
    const ledger = new Ledger();
    ledger.addWrite({ key: "a", value: "new", fromMs: MINUTE, toMs: MINUTE + 10, isAcknowledged: false });
    expect([wrongKeys(ledger, {}), wrongKeys(ledger, { a: "new" })]).toEqual([[], []]);
    ledger.addCheck(2 * MINUTE, new Map());
    expect(wrongKeys(ledger, { a: "new" })).toEqual(["a"]);
  });

  it("after a restore, wants its moment and the writes since", () => {
    const ledger = ledgerWithWrites();
    ledger.addRewind(restoreTo(ledger, 2.5));
    expect(wrongKeys(ledger, { a: "old", b: "old", c: "new" })).toEqual([]);
    expect(wrongKeys(ledger, { a: "new", c: "new" })).toEqual(["a", "b"]);
    expect(wrongKeys(ledger, { a: "old", b: "old" })).toEqual(["c"]);
    expect(wrongKeys(ledger, { a: "new" }, 4.5)).toEqual([]);
  });

  it("after an interrupted restore, allows the state before it or after it, but no mix of them", () => {
    const ledger = ledgerWithWrites();
    ledger.addRewind({ ...restoreTo(ledger, 2.5), isCertain: false });
    expect(wrongKeys(ledger, { a: "old", b: "old", c: "new" })).toEqual([]);
    expect(wrongKeys(ledger, { a: "new", c: "new" })).toEqual([]);
    expect(wrongKeys(ledger, { a: "new", b: "old", c: "new" })).toHaveLength(1);
  });

  it("allows either of two restores that overlap", () => {
    const ledger = ledgerWithWrites();
    ledger.addRewind(restoreTo(ledger, 2.5));
    ledger.addRewind({ ...restoreTo(ledger, 1.5), fromMs: 5.5 * MINUTE, toMs: 7 * MINUTE });
    expect(wrongKeys(ledger, { a: "old", b: "old", c: "new" })).toEqual([]);
    expect(wrongKeys(ledger, { a: "old", c: "new" })).toEqual([]);
    expect(wrongKeys(ledger, { a: "new", c: "new" })).toEqual(["a"]);
  });

  it("after the loss of one shard, still wants the keys of the others", () => {
    const ledger = ledgerWithWrites();
    ledger.addRewind({ ...restoreTo(ledger, 0), targets: [NOTHING], covers: (key) => key === "b" });
    expect(wrongKeys(ledger, { a: "new", c: "new" })).toEqual([]);
    expect(wrongKeys(ledger, { c: "new" })).toEqual(["a"]);
  });
});

describe("the steps", () => {
  const sequencesOf = (store) => Array.from({ length: 20 }, (_, seed) => drawSequence(store, 60, new Random(seed)));

  it.each(STORES)("of $name are printed as they are played", (store) => {
    for (const text of sequencesOf(store).map(formatSequence)) expect(formatSequence(parseSequence(text))).toBe(text);
  });

  it("are all drawn for kvstore, but those that must be asked for", () => {
    const drawn = new Set(sequencesOf(STORES[0]).flatMap((sequence) => sequence.flat().map(({ name }) => name)));
    const isLeftOut = (name) => !drawn.has(name) && !STEPS[name].swarmWeight;
    expect(Object.keys(STEPS).filter(isLeftOut)).toEqual(["wait", "upgrade", "restore-closed"]);
  });

  it.each(STORES)("of a swarm on $name are printed as they are played, with weather as mishaps", (store) => {
    const texts = Array.from({ length: 20 }, (_, seed) => {
      const random = new Random(seed);
      return formatSequence(drawSequence(store, 20, random, false, drawSwarm(store, seed, random)));
    });
    expect(texts.join(" ")).toMatch(/!power-loss:\d+,\w+/);
    for (const text of texts) checkSequence(store, text);
    for (const text of texts) expect(formatSequence(parseSequence(text))).toBe(text);
  });

  it("that a swarm may draw all belong to a topic, or come with a step that does", () => {
    const named = Object.values(TOPICS).flatMap(({ steps }) => steps);
    const reached = new Set(named.flatMap((name) => [name, ...(STEPS[name].needs ?? [])]));
    expect(Object.keys(STEPS).filter((name) => swarmWeightOf(STEPS[name]) > 0 && !reached.has(name))).toEqual([]);
  });

  it.each([
    ["flood", '"flood" is no step.'],
    ["backup:", '"backup:" is no step.'],
    ["backup!flood", '"flood" is no mishap.'],
    ["backup!failover", '"failover" is no mishap.'],
    ["snapshot!kill", '"snapshot" takes no mishap.'],
    ["", "No step is named."],
    ["backup:1", '"backup:1" is not like backup.'],
    ["members:many", '"members:many" is not like members:COUNT.'],
    ["old-all:0", "is not like old-all[:restore|accept[,BACK]]."],
    ["backup!power-loss:3", '"power-loss:3" is not like power-loss:SECONDS,TARGET.'],
    ["empty-most", '"empty-most" is only for --system whitewater.'],
    ["members:4 empty-one:3 members:2 empty-one:2", 'At "empty-one:2", the store has only the members 0 to 1.'],
    ["backup!pause:1,3", 'At "pause:1,3", the store has only the members 0 to 2.'],
  ])("of kvstore don't include '%s'", (text, message) => {
    expect(() => checkSequence(STORES[0], text)).toThrow(message);
  });
});
