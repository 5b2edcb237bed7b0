import { expect, it, onTestFinished, vi } from "vitest";
import { verifyMembers } from "../src/integrity/index.ts";

/** `afterCheck` gives what the report has once that many checks were requested. */
function member(name, digests: Record<number, string>, afterCheck = (_checks) => ({})) {
  let checks = 0;
  const report = async () => ({
    ...{ member: name, group: "", run: "1", repairs: 0, lastCheck: { number: checks } },
    digests: Object.entries(digests).map(([index, digest]) => ({ member: name, index: Number(index), digest })),
    ...(checks > 0 && afterCheck(checks)),
  });
  return { name, report, requestCheck: async () => ({ run: "1", check: ++checks }) };
}

const good = (name, afterCheck?) => member(name, { 7: "x" }, afterCheck);
const silent = { name: "c", report: () => Promise.reject(new RangeError("refused")) };
const damage = { file: "data.mdb", problem: "it is cut" };

it.each([
  ["members at different heights", [member("a", { 7: "x", 8: "y" }), good("b")], "intact: intact intact"],
  ["one that differs", [good("a"), member("b", { 7: "?" }), good("c")], "damaged: intact differs intact"],
  ["two that differ", [good("a"), member("b", { 7: "?" })], "damaged: differs differs"],
  ["two shards", [good("a"), member("b", { 7: "?" }, () => ({ group: "1" }))], "intact: intact intact"],
  ["damage", [good("a"), good("b", () => ({ problem: { ...damage, state: "damaged" } }))], "damaged: intact damaged"],
  ["a repair between two polls", [good("a", () => ({ repairs: 1, lastRepair: damage }))], "damaged: damaged"],
  ["no common index", [good("a"), member("b", { 9: "x" })], "inconclusive: unchecked unchecked"],
  ["a silent member", [good("a"), good("b"), silent], "inconclusive: intact intact unchecked"],
  ["a check that never ends", [good("a", () => ({ lastCheck: { number: 0 } }))], "inconclusive: unchecked"],
  ["a member that always restarts", [good("a", () => ({ run: "2" }))], "inconclusive: unchecked"],
  ["checks that fail", [good("a", (number) => ({ lastCheck: { number, failure: "no" } }))], "inconclusive: unchecked"],
  [
    "a first comparison that is spoilt",
    [good("a", (n) => n === 1 && { digests: [] }), good("b")],
    "intact: intact intact",
  ],
  [
    "damage that the member ignores",
    [good("a", (number) => ({ lastCheck: { number, failure: "no", damage } }))],
    "damaged: damaged",
  ],
  ["no members", [], "inconclusive: "],
])("verifyMembers judges %s", async (_, targets, expected) => {
  const { verdict, members } = await verifyMembers(targets, { pollMs: 1, timeoutMs: 50 });
  expect(`${verdict}: ${members.map(({ state }) => state).join(" ")}`).toBe(expected);
});

it("verifyMembers does not wait for a member that is scaled away", async () => {
  const targets = [good("a"), good("b"), { ...silent, isRemoved: async () => true }];
  const { verdict, members } = await verifyMembers(targets, { pollMs: 1, timeoutMs: Infinity });
  expect(verdict).toBe("inconclusive");
  expect(members.at(-1)).toMatchObject({ state: "unchecked", detail: "it was removed meanwhile" });
});

it("verifyMembers shows the share and the rate of a long check", async () => {
  let progress = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => progress * 40_000);
  onTestFinished(() => clock.mockRestore());
  const slow = good("a", () => {
    progress += 0.5;
    return progress < 1 && { progress, lastCheck: { number: 0 } };
  });
  const lines = [];
  await verifyMembers([slow], { pollMs: 1, onProgress: (line) => lines.push(line) });
  expect(lines).toEqual(["a: 0 % checked", "a: 50 % checked (2.5 %/s)"]);
});
