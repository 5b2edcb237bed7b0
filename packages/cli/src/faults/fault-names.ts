/**
 * `coracle drill` names some faults by their effect, such as `disk-slow`, and `coracle fault` by kind and settings, such
 * as `fsync-delay delayMs=300`. Both commands accept both names.
 */
import { findFaultRow } from "@coracle/cluster/faults";
import { type FaultName, faultNames, injectedNames, injectedSpec } from "@coracle/drill";

interface Preset {
  readonly kind: string;
  readonly settings: Readonly<Record<string, unknown>>;
}

/** The kind of a fault, and the settings that its name stands for. Unknown names are returned as they are. */
export function kindOf(name: string): Preset {
  const known = findFaultRow(name) ? undefined : injectedNames.find((each) => each === name);
  if (known === undefined) return { kind: name, settings: {} };
  const { kind, ...settings } = injectedSpec(known);
  return { kind: String(kind), settings };
}

/** The drill's name of a fault. Undefined if drills can't inject it. */
export const drillName = (name: string): FaultName | undefined =>
  faultNames.find((each) => each === name) ?? injectedNames.find((each) => injectedSpec(each).kind === name);
