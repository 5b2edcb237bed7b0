/** Scenarios in which validators stop. */
import { type PodFault, replacePods } from "@coracle/drill";
import type { Act } from "./scenario.ts";

export const ofOne =
  (fault: (...call: Parameters<PodFault>) => Promise<unknown>): Act =>
  async ({ site, validators: [{ pod, name }] }) => {
    await fault(site, pod);
    return { facts: { validator: name } };
  };

export const outage: Act = async ({ site, validators }) => {
  await replacePods(
    site,
    validators.map(({ pod }) => pod),
    0,
  );
  return undefined;
};
