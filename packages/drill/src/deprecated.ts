/** Deprecated aliases of renamed exports, and the former shapes of others. */

import { isPodReady, nameOf, resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { DrillContext, FaultContext, PodFaultContext, WithSite } from "./context.ts";
import type { RunDrillOptions } from "./drill.ts";
import { type FaultName, faults as table } from "./faults/faults.ts";
import { onlyEachOtherPolicy } from "./faults/partition.ts";
import type { Fault, FaultInput, Injection } from "./faults/types.ts";
import type { DrillPlugin as Plugin } from "./plugin.ts";
import type { RunScenariosOptions } from "./scenarios/run.ts";
import { findLaggingMember, measureRecovery, withRetries } from "./scenarios/steps.ts";
import type { Unchecked } from "./unchecked.ts";

/** @deprecated Use `ScenarioContext`. */
export type ScenarioSite = PodFaultContext;
/** @deprecated Use `DrillContext`. */
export type Site = DrillContext;
/** @deprecated Use `RunDrillOptions`. */
export type DrillOptions = WithSite<RunDrillOptions> & { readonly plugin: DrillPlugin };
/** @deprecated Use `RunScenariosOptions`. */
export type ScenarioOptions = WithSite<RunScenariosOptions>;

/** What a system provides for drills: a client, its operations and a model. Call its `processId` with `?.`. */
export type DrillPlugin<State = unknown, In = unknown, Out = unknown> = Plugin<State, In, Out> & {
  processId?: Unchecked;
};

type FormerFaultInput = Pick<FaultInput, "plugin" | "leader" | "pod" | "holdMs" | "waitFor"> &
  Partial<Omit<FaultInput, "context">> & { readonly ground: FaultContext };

interface FormerInjection extends Injection {
  /** @deprecated Never set: a fault that the cluster does not allow rejects with `impossible`. */
  readonly as?: "kill-pod";
}

const DEFAULT_TIMEOUT_MS = 330_000;

/** Of the faults that were released without `pods`, only `wipe` looks at other pods: it spares the last copy. */
async function podsFor(fault: Fault, { ground, pod, pods }: FormerFaultInput): Promise<readonly Pod[]> {
  if (pods || fault !== table.wipe) return [pod];
  const { items } = await ground.kube.list(resources.pods, { namespace: ground.namespace });
  return items.filter((each) => isPodReady(each) && ground.access.members().some(({ name }) => name === nameOf(each)));
}

const completeInput = (input: FormerFaultInput, pods: readonly Pod[]): FaultInput => ({
  timeoutMs: DEFAULT_TIMEOUT_MS,
  wait: (missing) => input.waitFor("the fault to take effect", async () => (await missing()) === undefined),
  pods: () => pods,
  newLeaders: () => [],
  log: () => {},
  ...input,
  context: input.ground,
});

const alsoWithGround = (fault: Fault) => ({
  ...fault,
  inject: async (input: FaultInput | FormerFaultInput): Promise<FormerInjection> =>
    fault.inject("ground" in input ? completeInput(input, await podsFor(fault, input)) : input),
});

/** All faults by name. Their `inject` takes `context` also under its former name, `ground`. */
export const faults = Object.fromEntries(
  Object.entries<Fault>(table).map(([name, fault]) => [name, alsoWithGround(fault)]),
) as Record<FaultName, ReturnType<typeof alsoWithGround>>;
/** @deprecated Use `findLaggingMember`. */
export const behind = findLaggingMember;
/** @deprecated Use `withRetries`. */
export const insisting = withRetries;
/** @deprecated Use `measureRecovery`. */
export const recovery = measureRecovery;
/** @deprecated Use `onlyEachOtherPolicy`. */
export const amongThemselves = onlyEachOtherPolicy;
