/** Faults that last for a while. Blocks must continue meanwhile, from this leader or another one. */
import { amongThemselves, blocksDuring, cutOff, type Heal, injectedSpec, injectFault, pausePod } from "@coracle/drill";
import type { Act, Scene } from "./scenario.ts";

/** Added to the Lease's duration, so that another leader has time to take over. */
const SPARE_MS = 3000;

/** Creates an act from `begin`, which starts the fault. `forMs` returns the least time that it must last. */
const lasting =
  (begin: (scene: Scene) => Promise<Heal>, forMs: (scene: Scene) => number = () => 0): Act =>
  async (scene) => {
    const site = { ...scene.site, holdMs: Math.max(scene.site.holdMs, forMs(scene)) };
    return blocksDuring(site, scene.watch.chronicle, await begin({ ...scene, site }));
  };

/** Long enough for the Lease to expire and for another sequencer to take it. */
const pastTheLease = ({ leader }: Scene): number => leader.leaseMs + SPARE_MS;

export const pause: Act = lasting(({ site, leader }) => pausePod(site, leader.pod), pastTheLease);

/** Separates the leader from everybody, including the API server. */
export const partition: Act = lasting(
  ({ site, leader }) => cutOff(site, [leader.name], [leader.pod], { policyTypes: ["Ingress", "Egress"] }),
  pastTheLease,
);

/** Separates the nodes from all others. They must catch up afterwards. */
export const partitionNodes: Act = lasting(({ site, watch }) => {
  const nodes = watch.members.nodes;
  const names = nodes.map(({ name }) => name);
  return cutOff(
    site,
    names,
    nodes.map(({ pod }) => pod),
    amongThemselves(names),
  );
});

type Injected = Parameters<typeof injectedSpec>[0];

/** Faults that the embedded cluster injects, by their names in `packages/drill`. */
export const ofLeader = (name: Injected, isLong = false): Act =>
  lasting(
    ({ site, leader }) =>
      injectFault(site, name, { ...injectedSpec(name), namespace: site.namespace, pods: [leader.name] }, site.holdMs),
    isLong ? pastTheLease : undefined,
  );

/** Makes the API server fail for all sequencers, for longer than the Lease lasts. */
export const ofApi = (name: Injected): Act =>
  lasting(({ site }) => {
    const target = { namespace: site.namespace, selector: "app=mojave-sequencer" };
    return injectFault(site, name, { ...injectedSpec(name), ...target }, site.holdMs);
  }, pastTheLease);
