import { expect, it } from "vitest";
import type { Status } from "../src/core/types.ts";
import { StatusFilter } from "../src/driver/status-filter.ts";

const votes = { hasProposal: false, blocks: [], prevotes: "", precommits: "" };
const paused: Status = { type: "status", height: 5, round: -1, ...votes, isPaused: true };
const voting: Status = { ...paused, round: 0, isPaused: false };

function filterAfter(sent: Status | undefined, received: Status | undefined): StatusFilter {
  const filter = new StatusFilter();
  if (sent) filter.onSent("peer", sent);
  if (received) filter.onReceived("peer", received);
  return filter;
}

it("no status is sent once both nodes have reported a pause between blocks at the same height", () => {
  expect(filterAfter(paused, paused).isNeeded("peer", paused)).toBe(false);
  expect(filterAfter(paused, paused).isNeeded("other peer", paused)).toBe(true);
});

it.each([
  ["has reported nothing", undefined],
  ["is behind", { ...paused, height: 4 }],
  ["is ahead", { ...paused, height: 6 }],
  ["is voting", voting],
  ["is of an earlier version", { ...paused, isPaused: undefined }],
])("a status is repeated to a peer that %s", (_, received) => {
  expect(filterAfter(paused, received).isNeeded("peer", paused)).toBe(true);
});

it("a status is sent once during a pause between blocks, and at every tick during a round", () => {
  expect(filterAfter(voting, paused).isNeeded("peer", paused)).toBe(true);
  expect(filterAfter({ ...paused, height: 4 }, paused).isNeeded("peer", paused)).toBe(true);
  expect(filterAfter(voting, voting).isNeeded("peer", voting)).toBe(true);
});

it("a node resends its height, round and known votes to a peer that reconnects", () => {
  const filter = filterAfter(paused, paused);
  filter.forget("peer");
  expect(filter.isNeeded("peer", paused)).toBe(true);
});
