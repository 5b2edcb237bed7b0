/** Deprecated aliases of renamed exports. */

import type { DrillContext, FaultContext, PodFaultContext } from "./context.ts";
import { type FaultName, faults as table } from "./faults/faults.ts";
import type { Fault, Injection, Strike } from "./faults/types.ts";

/** @deprecated Use `ScenarioContext`. */
export type ScenarioSite = PodFaultContext;
/** @deprecated Use `DrillContext`. */
export type Site = DrillContext;

type FormerStrike = Omit<Strike, "context"> & { readonly ground: FaultContext };

const alsoWithGround = (fault: Fault) => ({
  ...fault,
  inject: (strike: Strike | FormerStrike): Promise<Injection> =>
    fault.inject("ground" in strike ? { ...strike, context: strike.ground } : strike),
});

/** All faults by name. Their `inject` takes `context` also under its former name, `ground`. */
export const faults = Object.fromEntries(
  Object.entries<Fault>(table).map(([name, fault]) => [name, alsoWithGround(fault)]),
) as Record<FaultName, ReturnType<typeof alsoWithGround>>;
