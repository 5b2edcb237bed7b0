/** Former names of exports. They keep working. */

import type { DrillContext } from "./context.ts";
import type { ScenarioContext } from "./scenarios/types.ts";

/** @deprecated Use `ScenarioContext`. */
export type ScenarioSite = ScenarioContext;
/** @deprecated Use `DrillContext`. */
export type Site = DrillContext;
