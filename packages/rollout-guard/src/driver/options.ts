/** What a guard is given. */
import type { Scope } from "../core/scope.ts";

/** What a guard watches over, in its client's namespace. */
export interface GuardOptions extends Scope {
  /** Tells it from the other guards: its pod's name. */
  readonly name: string;
  /** Selects the members' pods and their StatefulSets. */
  readonly labelSelector: string;
  /** The Lease of shard 0, if the first StatefulSet can have shards. */
  readonly shardsLease?: string | undefined;
  /** The ConfigMap with their settings. */
  readonly shardsConfigMap?: string | undefined;
  /** Enlarges the PVCs NAME-0, NAME-1 and so on. */
  readonly volumeSizes?: readonly (readonly [name: string, size: string])[];
}

/** Gets each Event, and failed requests. */
export type GuardLogger = Record<"info" | "warn", (message: string, fields?: Record<string, unknown>) => void>;
