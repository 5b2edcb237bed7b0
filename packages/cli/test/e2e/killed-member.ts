/** Kills one member of a running chain. The leaders of the stores are killed in those systems' own drills. */
import { poll } from "@coracle/testing";
import { expect } from "vitest";
import type { Summary } from "../../src/status/summary.ts";
import type { Installation } from "./installation.ts";

/** `victim` is a pod's name or role, and `members` matches the names of the `count` pods that have the chain. */
export async function expectBlocksAfterKill(
  coracle: Installation,
  system: string,
  { victim, members, count }: { victim: string; members: RegExp; count: number },
): Promise<void> {
  const status = async (): Promise<Summary> => JSON.parse(await coracle.ok(`coracle status ${system} --json`));
  const heights = ({ pods }: Summary) =>
    pods.filter(({ name }) => members.test(name)).map(({ details }) => Number(details?.height ?? 0));
  const before = await status();
  const { name, namespace, restarts } = before.pods.find(({ name, role }) => [name, role].includes(victim));
  const killed = ({ pods }: Summary) => pods.find((pod) => pod.name === name);
  expect(heights(before)).toHaveLength(count);

  await coracle.ok(`coracle fault add kill namespace=${namespace} pods=${name}`);
  const restarted = await poll(status, (now) => killed(now).restarts === restarts + 1, 120_000);
  const top = Math.max(...heights(restarted));
  await poll(status, (now) => killed(now).ready && Math.min(...heights(now)) > top, 120_000);
}
