/** The chains as a new user meets them. The leaders of the stores are killed in those systems' own drills. */
import { poll } from "@coracle/testing";
import { expect, it } from "vitest";
import type { Summary } from "../../src/summary.ts";
import { up } from "../smoke/new-user.ts";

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
