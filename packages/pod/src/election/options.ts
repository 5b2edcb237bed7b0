/** The options of a leader election, and the interface to the store of its Lease. */
import type { Lease } from "kubernetes-types/coordination/v1.js";
import type { PodClock } from "../clock.ts";
import type { Logger } from "../logging/types.ts";
import type { Candidacy, ElectionTiming, LeaseRecord } from "./types.ts";

/** Access to the Lease object, wherever it is stored. Every call gives up when `signal` aborts. */
export interface LeaseAccess {
  /** `metadata.name` of a Lease to create. */
  readonly name: string;
  readonly namespace?: string | undefined;
  /** Resolves with undefined if there is no Lease. */
  read(signal: AbortSignal): Promise<Lease | undefined>;
  /** Resolves with "conflict" if someone else created it first. */
  create(lease: Lease, signal: AbortSignal): Promise<Lease | "conflict">;
  /** Replaces the whole object. Resolves with "conflict" if its `resourceVersion` is outdated or the Lease is gone. */
  replace(lease: Lease, signal: AbortSignal): Promise<Lease | "conflict">;
  /** Reports that the Lease changed, so that a released one is taken at once. Without this, the election polls. */
  watch?(signal: AbortSignal): AsyncIterable<Lease | undefined>;
}

export interface ElectionOptions {
  readonly access: LeaseAccess;
  /** `name` becomes `holderIdentity`; `incarnation` distinguishes processes of one pod name. See `podIdentity`. */
  readonly identity: { readonly name: string; readonly incarnation: string };
  /** See `electionTiming`. Checked: renew deadline x 1.25 <= duration, and retry period x 2 <= renew deadline. */
  readonly timing?: Partial<ElectionTiming>;
  /**
   * What to do if the Lease is held by a dead process of this very pod. `release` it, so that a pod that is already up
   * leads first (default). Or `succeed` to it, if this pod's data matters more than the short delay of its start.
   */
  readonly predecessor?: "release" | "succeed";
  /**
   * Called each time before this process takes the Lease. Default: it always may. If it throws, or its promise takes
   * longer than the retry period, the process abstains.
   */
  readonly candidacy?: (record: LeaseRecord | undefined) => Candidacy | Promise<Candidacy>;
  readonly logger?: Logger;
  readonly clock?: PodClock;
  /** Returns random numbers in [0, 1). */
  readonly random?: () => number;
}
