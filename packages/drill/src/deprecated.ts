/** Former names of exports. They keep working. */

import type { DrillContext, ScenarioContext } from "./context.ts";

/** @deprecated Use `ScenarioContext`. */
export type ScenarioSite = ScenarioContext;
/** @deprecated Use `DrillContext`. */
export type Site = DrillContext;
