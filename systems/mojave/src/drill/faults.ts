/** The fault steps of `coracle drill mojave`. During a pause or a partition, blocks must continue under some leader. */
import {
  blocksDuring,
  cutOff,
  findWorkload,
  type Heal,
  injectedSpec,
  injectFault,
  onlyEachOtherPolicy,
  type PodFault,
  pausePod,
  replacePods,
  restartWorkloads,
  stopWorkload,
  wipePod,
} from "@coracle/drill";
import { ownName } from "../names.ts";
import type { Members } from "./members.ts";
import type { FaultStep, StepInput } from "./scenario.ts";

/** Added to the Lease's duration, so that another leader has time to take over. */
const SPARE_MS = 3000;

/** Creates a step from `begin`, which starts the fault. `forMs` returns the fault's minimum duration. */
const timedFault =
  (begin: (input: StepInput) => Promise<Heal>, forMs: (input: StepInput) => number = () => 0): FaultStep =>
  async (input) => {
    const context = { ...input.context, holdMs: Math.max(input.context.holdMs, forMs(input)) };
    return blocksDuring(context, input.watch.history, await begin({ ...input, context }));
  };

/** Long enough for the Lease to expire and for another sequencer to take it. */
const pastTheLease = ({ leader }: StepInput): number => leader.leaseMs + SPARE_MS;

export const pause: FaultStep = timedFault(({ context, leader }) => pausePod(context, leader.pod), pastTheLease);

/** Separates the leader from everybody, including the API server. */
export const partition: FaultStep = timedFault(
  ({ context, leader }) => cutOff(context, [leader.name], [leader.pod], { policyTypes: ["Ingress", "Egress"] }),
  pastTheLease,
);

/** Separates the nodes from all others. They must catch up afterwards. */
export const partitionNodes: FaultStep = timedFault(({ context, watch }) => {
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
export const leaderFault = (name: InjectedFault, isLong = false): FaultStep =>
  timedFault(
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
export const apiFault = (name: InjectedFault): FaultStep =>
  timedFault(({ context }) => {
    const target = { namespace: context.namespace, selector: `app=${ownName(context, "mojave-sequencer")}` };
    return injectFault(context, name, { ...injectedSpec(name), ...target }, context.holdMs);
  }, pastTheLease);

/** The process that replaces the leader under the same name must not continue the old term. */
export const endLeader =
  (fault: PodFault): FaultStep =>
  async ({ context, watch, leader }) => {
    await fault(context, leader.pod);
    await context.waitFor("a new term", async () => ((await watch.members.leader())?.epoch ?? 0) > leader.epoch);
    return undefined;
  };

export const wipe = endLeader(async (context, pod) => void (await wipePod(context, pod)));

/** Deletes these pods at once, without grace. */
export const deleteAll =
  (which: keyof Pick<Members, "all" | "nodes">): FaultStep =>
  async ({ context, watch }) => {
    const pods = watch.members[which].map(({ pod }) => pod);
    await replacePods(context, pods, 0);
    return undefined;
  };

const SEQUENCERS = "mojave-sequencer-deployment";

/** Restarts one sequencer after the other, as an upgrade does. */
export const restart: FaultStep = ({ context }) => restartWorkloads(context, [ownName(context, SEQUENCERS)]);

/** Adds one sequencer, then removes it. */
export const scale: FaultStep = async ({ context }) => {
  const { replicas, scaleTo, rolledOut } = await findWorkload(context, ownName(context, SEQUENCERS));
  try {
    await scaleTo(replicas + 1);
    await rolledOut(`${replicas + 1} sequencers to be ready`);
    context.log(`${replicas + 1} sequencers are ready`);
  } finally {
    await scaleTo(replicas);
  }
  await rolledOut(`${replicas} sequencers to be left`);
  return undefined;
};

/** Stops a workload. Blocks must continue without it, and its own work waits. */
export const unavailable =
  (name: string): FaultStep =>
  async ({ context, watch }) =>
    blocksDuring(context, watch.history, await stopWorkload(context, ownName(context, name)));
