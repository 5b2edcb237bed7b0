/** Faults that last for the drill's hold time, and planned maintenance. The chain must continue meanwhile. */
import {
  blocksDuring,
  type Heal,
  injectedSpec,
  injectFault,
  pausePod,
  restartWorkloads,
  stopWorkload,
} from "@coracle/drill";
import type { Act, Scene } from "./scenario.ts";
import { setOf } from "./validators.ts";

const lasting =
  (begin: (scene: Scene) => Promise<Heal>): Act =>
  async (scene) =>
    blocksDuring(scene.site, scene.watch.chronicle, await begin(scene));

/** A fault of the first validator, which the report names. */
const lastingForOne =
  (begin: (scene: Scene) => Promise<Heal>): Act =>
  async (scene) => {
    const seen = await lasting(begin)(scene);
    return { ...seen, facts: { validator: scene.validators[0].name, ...seen?.facts } };
  };

export const pause = lastingForOne(({ site, validators }) => pausePod(site, validators[0].pod));

export const injected = (name: Parameters<typeof injectedSpec>[0]): Act =>
  lastingForOne(({ site, validators }) =>
    injectFault(
      site,
      name,
      { ...injectedSpec(name), namespace: site.namespace, pods: [validators[0].name] },
      site.holdMs,
    ),
  );

export const apiAway = lasting(({ site }) => injectFault(site, "api-away", injectedSpec("api-away"), site.holdMs));

/** Votes then contain no locks. */
export const sidecarAway = lasting(({ site }) => stopWorkload(site, "ethereum-sidecar"));

export const restart: Act = ({ site, validators }) => restartWorkloads(site, validators.map(setOf));
