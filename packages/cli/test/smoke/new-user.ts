/** Each system as a new user meets it, with nothing but Node.js: it comes up, and goes on when a member is killed. */
import { expect, onTestFinished } from "vitest";
import { forgetfulDns, install } from "../e2e/installation.ts";

async function up(system: string) {
  const coracle = await install(`${forgetfulDns}restartBackoffMs: 200\n`);
  onTestFinished(() => coracle.remove());
  const json = async (line: string) => JSON.parse(await coracle.ok(`coracle ${line} --json`));
  await json(`up ${system}`);
  return json;
}

export async function expectNoLossAtFailover(system: string) {
  const json = await up(system);
  const report = await json(`drill ${system} --fault kill --clients 2 --seed 1`);
  expect(report).toMatchObject({
    broken: [],
    skipped: [],
    lost: [],
    isLinearizable: true,
    faults: [{ fault: "kill" }],
  });
  expect(report.operations.writes).toBeGreaterThan(0);
}
