/** Former names of exports. They keep working. */
import type { Equivocation, EquivocationMonitor, EquivocationMonitorOptions } from "./driver/equivocation-monitor.ts";

/** @deprecated Use `Equivocation`. */
export type Contradiction = Equivocation;
/** @deprecated Use `EquivocationMonitor`. */
export type Witness = EquivocationMonitor;
/** @deprecated Use `EquivocationMonitorOptions`. */
export type WitnessOptions = EquivocationMonitorOptions;
