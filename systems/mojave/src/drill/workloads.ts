/** Deliberate actions of operators, and outages of parts that blocks do not depend on. */
import { blocksDuring, findWorkload, restartWorkloads, stopWorkload } from "@coracle/drill";
import type { Act } from "./scenario.ts";

const SEQUENCERS = "mojave-sequencer-deployment";

/** Restarts one sequencer after the other, as an upgrade does. */
export const restart: Act = ({ site }) => restartWorkloads(site, [SEQUENCERS]);

/** Adds one sequencer, then removes it. */
export const scale: Act = async ({ site }) => {
  const { replicas, scaleTo, rolledOut } = await findWorkload(site, SEQUENCERS);
  try {
    await scaleTo(replicas + 1);
    await rolledOut(`${replicas + 1} sequencers to be ready`);
    site.say(`${replicas + 1} sequencers are ready`);
  } finally {
    await scaleTo(replicas);
  }
  await rolledOut(`${replicas} sequencers to be left`);
  return undefined;
};

/** Stops a workload. Blocks must continue without it, and its own work waits. */
export const unavailable =
  (name: string): Act =>
  async ({ site, watch }) =>
    blocksDuring(site, watch.chronicle, await stopWorkload(site, name));
