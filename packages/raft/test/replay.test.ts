import { expect, it } from "vitest";
import { EMPTY_MEMBERSHIP } from "../src/core/membership.ts";
import { LogReplay } from "../src/driver/replay.ts";

it.each([
  ["without a snapshot", { index: 0, term: 0 }],
  ["from a snapshot of the same term", { index: 9, term: 3 }],
])("a member that restarts %s remembers its last vote, so that it can't vote twice in a term", (_, position) => {
  const replay = new LogReplay();
  replay.add({ hardState: { term: 2, vote: "a" } });
  replay.add({ hardState: { term: 3, vote: "b" } });
  expect(replay.result({ ...position, membership: EMPTY_MEMBERSHIP }).hardState).toEqual({ term: 3, vote: "b" });
});
