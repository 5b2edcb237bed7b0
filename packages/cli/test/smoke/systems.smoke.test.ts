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

// Their drills wait for many blocks, so they are in the long run.
it.each([
  ["blockchain", "miner-0", /^(miner|webserver)-[01]$/, 4],
  ["mezo", "mezo-node-0-0", /^mezo-node-/, 5],
  ["mojave", "leader", /^mojave-(sequencer|node)-/, 3],
])("%s adds blocks on every node after its %s was killed", async (system, nameOrRole, members, count) => {
  const { json, summary } = await up(system);
  const victim = summary.pods.find(({ name, role }) => [name, role].includes(nameOrRole)).name;
  const heights = ({ pods }: Summary) =>
    pods.filter(({ name }) => members.test(name)).map(({ details }) => Number(details?.height ?? 0));
  const status = (): Promise<Summary> => json(`status ${system}`);
  const killed = ({ pods }: Summary) => pods.find(({ name }) => name === victim);
  expect(heights(summary)).toHaveLength(count);

  await json(`fault add kill namespace=${killed(summary).namespace} pods=${victim}`);
  const restarted = await poll(status, (now) => killed(now).restarts === 1, 120_000);
  const top = Math.max(...heights(restarted));
  await poll(status, (now) => killed(now).ready && Math.min(...heights(now)) > top, 120_000);
});
