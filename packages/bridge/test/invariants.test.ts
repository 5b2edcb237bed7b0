/** The simulator, tried on a toy bridge that only takes deposits. */
import { expect, it } from "vitest";
import { simulate } from "../src/simulation/index.ts";

function toy(defect?: string) {
  const deposits = [];
  const credits = [];
  let next = 0;
  const sum = (entries) => entries.reduce((total, { amount }) => total + amount, 0n);
  const restart = () => {
    if (defect === "repeats") next = 0;
    if (defect === "forgets") next = deposits.length;
  };
  return () => ({
    faults: { restart },
    deposit: () => void deposits.push({ id: String(deposits.length), to: "alice", amount: 10n }),
    withdraw() {},
    step(random) {
      if (next < deposits.length && random.chance(0.5)) credits.push(deposits[next++]);
    },
    snapshot: () => ({
      ...{ deposits, credits, withdrawals: [], payouts: [], returns: [], unbacked: 0n },
      held: sum(deposits),
      circulating: sum(credits) + (defect === "mints" ? 1n : 0n),
    }),
    transfer: (_, id) => ({ state: Number(id) < next && defect !== "lies" ? "credited" : "waiting", waitsFor: "me" }),
    health: () => ({ waiting: deposits.length - next, shortfall: defect === "blind" ? undefined : "0", problems: [] }),
  });
}

const runs = (defect?: string) => Promise.all(Array.from({ length: 20 }, (_, seed) => simulate(toy(defect), { seed })));

it("a correct bridge passes the simulation, and a seed gives the same run each time", async () => {
  const results = await runs();
  expect(results.flatMap(({ problems }) => problems)).toEqual([]);
  expect(results.every(({ credited }) => credited > 0)).toBe(true);
  expect(await runs()).toEqual(results);
});

it.each([
  ["repeats", /has ended more than once/],
  ["forgets", /has not ended/],
  ["mints", /lacks .* by its own fault/],
  ["lies", /is credited, not waiting/],
  ["blind", /reports a shortfall of undefined/],
])("the simulation finds a bridge with this defect: %s", async (defect, problem) => {
  expect((await runs(defect)).flatMap(({ problems }) => problems).join("\n")).toMatch(problem);
});
