import { expect, test } from "vitest";
import { compareWithWitness, type StoreState, type WitnessVerdict } from "../../src/index.ts";

const witness: StoreState = { store: "b", position: 10, holds: ["alice"], location: "here", ancestors: ["a"] };

test.each<[string, Partial<StoreState>, WitnessVerdict]>([
  ["what the witness saw", {}, { kind: "same" }],
  ["more than the witness saw", { position: 11, holds: ["alice", "bob"] }, { kind: "same" }],
  ["no known location", { location: undefined }, { kind: "same" }],
  ["an earlier position", { position: 9 }, { kind: "behind", lacks: [] }],
  ["a later position but no wallet", { position: 99, holds: [] }, { kind: "behind", lacks: ["alice"] }],
  ["an ancestor, however long", { store: "a", position: 99, ancestors: [] }, { kind: "behind", lacks: [] }],
  ["nothing", { store: undefined, position: 0, holds: [] }, { kind: "emptied", lacks: ["alice"] }],
  ["an unrelated store", { store: "z", position: 99, ancestors: [] }, { kind: "emptied", lacks: [] }],
  ["another child of the same parent", { store: "c" }, { kind: "emptied", lacks: [] }],
  ["a descendant, however short", { store: "c", position: 1, ancestors: ["b", "a"] }, { kind: "new" }],
  ["the store at another location", { location: "there" }, { kind: "copy", isBehind: false, lacks: [] }],
  ["an old state at another location", { location: "there", position: 9 }, { kind: "copy", isBehind: true, lacks: [] }],
])("a disk that has %s gets the right verdict", (_, difference, verdict) => {
  expect(compareWithWitness({ ...witness, ...difference }, witness)).toEqual(verdict);
});

test("every disk is new if the witness is absent or knows no store", () => {
  const empty = { store: undefined, position: 0 };
  for (const disk of [empty, witness])
    for (const absent of [undefined, empty]) expect(compareWithWitness(disk, absent)).toEqual({ kind: "new" });
});
