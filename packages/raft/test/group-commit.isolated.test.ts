import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { GroupCommit } from "../src/driver/group-commit.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A leader with one uncommitted entry. Commands are told apart by their lengths. */
function setUp(state = {}, maxDelayMs = 5) {
  const core = { isLeading: true, term: 3, commit: 10, last: 11, ...state };
  const rounds: object[] = [];
  const submit = ({ commands, term }, done) => done(rounds.push({ term, sizes: commands.map(({ length }) => length) }));
  const group = new GroupCommit(core, { submit } as never, maxDelayMs);
  const done = vi.fn();
  const propose = (size: number, fields = {}) =>
    group.submit({ type: "propose", commands: [new Uint8Array(size)], ...fields }, done);
  return { core, rounds, group, done, propose };
}

it.each(["a commit", "the delay"])("collected proposals go together after %s, in their own term", (event) => {
  const { core, rounds, group, done, propose } = setUp();
  propose(1);
  vi.advanceTimersByTime(4);
  propose(2, { term: 3 });
  expect(rounds).toEqual([]);
  core.term = 5;
  if (event === "a commit") group.flush();
  else vi.advanceTimersByTime(1);
  expect(rounds).toEqual([{ term: 3, sizes: [1, 2] }]);
  expect([done.mock.calls.length, vi.getTimerCount()]).toEqual([2, 0]);
});

it.each([
  ["no round is under way", { last: 10 }, 5],
  ["a large round is under way", { last: 26 }, 5],
  ["the member does not lead", { isLeading: false }, 5],
  ["there is no delay", {}, 0],
])("a proposal does not wait if %s", (_, state, maxDelayMs) => {
  const { rounds, propose } = setUp(state, maxDelayMs);
  propose(1);
  expect(rounds).toEqual([{ sizes: [1] }]);
});

it.each([
  ["is large", 70_000, 3],
  ["names another term", 2, 2],
])("a proposal that %s goes at once, after the collected ones", (_, size, term) => {
  const { rounds, propose } = setUp();
  propose(1);
  propose(size, { term });
  expect(rounds).toEqual([
    { term: 3, sizes: [1] },
    { term, sizes: [size] },
  ]);
});
