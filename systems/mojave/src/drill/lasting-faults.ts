/** A drill's lasting faults, such as pauses and partitions. Blocks must continue meanwhile, under any leader. */
import {
  blocksDuring,
  cutOff,
  type Heal,
  injectedSpec,
  injectFault,
  onlyEachOtherPolicy,
  pausePod,
} from "@coracle/drill";
import type { FaultStep, StepInput } from "./scenario.ts";

/** Added to the Lease's duration, so that another leader has time to take over. */
const SPARE_MS = 3000;

/** Creates an act from `begin`, which starts the fault. `forMs` returns the least time that it must last. */
const lasting =
  (begin: (input: StepInput) => Promise<Heal>, forMs: (input: StepInput) => number = () => 0): FaultStep =>
  async (input) => {
    const context = { ...input.context, holdMs: Math.max(input.context.holdMs, forMs(input)) };
    return blocksDuring(context, input.watch.history, await begin({ ...input, context }));
  };

/** Long enough for the Lease to expire and for another sequencer to take it. */
const pastTheLease = ({ leader }: StepInput): number => leader.leaseMs + SPARE_MS;

export const pause: FaultStep = lasting(({ context, leader }) => pausePod(context, leader.pod), pastTheLease);

/** Separates the leader from everybody, including the API server. */
export const partition: FaultStep = lasting(
  ({ context, leader }) => cutOff(context, [leader.name], [leader.pod], { policyTypes: ["Ingress", "Egress"] }),
  pastTheLease,
);

/** Separates the nodes from all others. They must catch up afterwards. */
export const partitionNodes: FaultStep = lasting(({ context, watch }) => {
  const nodes = watch.members.nodes;
  const names = nodes.map(({ name }) => name);
  return cutOff(
    context,
    names,
    nodes.map(({ pod }) => pod),
    onlyEachOtherPolicy(names),
  );
});

type InjectedFault = Parameters<typeof injectedSpec>[0];

/** Faults that the embedded cluster injects, by their names in `packages/drill`. */
export const ofLeader = (name: InjectedFault, isLong = false): FaultStep =>
  lasting(
    ({ context, leader }) =>
      injectFault(
        context,
        name,
        { ...injectedSpec(name), namespace: context.namespace, pods: [leader.name] },
        context.holdMs,
      ),
    isLong ? pastTheLease : undefined,
  );

/** Makes the API server fail for all sequencers, for longer than the Lease lasts. */
export const ofApi = (name: InjectedFault): FaultStep =>
  lasting(({ context }) => {
    const target = { namespace: context.namespace, selector: "app=mojave-sequencer" };
    return injectFault(context, name, { ...injectedSpec(name), ...target }, context.holdMs);
  }, pastTheLease);
