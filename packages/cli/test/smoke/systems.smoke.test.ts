/** Each system as a new user meets it, with nothing but Node.js: it comes up, and goes on when a member is killed. */
import { poll } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import type { Summary } from "../../src/summary.ts";
import { forgetfulDns, install } from "../e2e/installation.ts";

async function up(system: string) {
  const coracle = await install(`${forgetfulDns}restartBackoffMs: 200\n`);
  onTestFinished(() => coracle.remove());
  const json = async (line: string) => JSON.parse(await coracle.ok(`coracle ${line} --json`));
  const summary: Summary = await json(`up ${system}`);
  return { json, summary };
}

it.each(["kvstore", "whitewater"])("%s loses no acknowledged write when its leader is killed", async (system) => {
  const { json } = await up(system);
  const report = await json(`drill ${system} --fault kill --clients 2 --seed 1`);
  expect(report).toMatchObject({
    broken: [],
    skipped: [],
    lost: [],
    isLinearizable: true,
    faults: [{ fault: "kill" }],
  });
  expect(report.operations.writes).toBeGreaterThan(0);
});

it("mojave executes each payment once when its leader is killed", async () => {
  const { json } = await up("mojave");
  const { broken, results } = await json("drill mojave --fault kill --clients 2 --seed 1");
  expect(broken).toEqual([]);
  expect(results.map(({ scenario, skipped }) => skipped ?? scenario)).toEqual(["kill", "in the end"]);
  expect(results.at(-1).facts.payments).toMatch(/^[1-9]\d*, each once at everybody$/);
});

// Their drills wait for many blocks, so they are in the long run.
it.each([
  ["blockchain", "miner-0", /^(miner|webserver)-[01]$/],
  ["mezo", "mezo-node-0-0", /^mezo-node-/],
])("%s grows at every node after %s was killed", async (system, victim, members) => {
  const { json, summary } = await up(system);
  const heights = ({ pods }: Summary) =>
    pods.filter(({ name }) => members.test(name)).map(({ details }) => Number(details?.height ?? 0));
  const status = (): Promise<Summary> => json(`status ${system}`);
  const killed = ({ pods }: Summary) => pods.find(({ name }) => name === victim);
  expect(heights(summary).length).toBeGreaterThanOrEqual(4);

  await json(`fault add kill namespace=${killed(summary).namespace} pods=${victim}`);
  const restarted = await poll(status, (now) => killed(now).restarts === 1, 120_000);
  const top = Math.max(...heights(restarted));
  await poll(status, (now) => killed(now).ready && Math.min(...heights(now)) > top, 120_000);
});
