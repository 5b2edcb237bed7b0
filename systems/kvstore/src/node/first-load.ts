/** A member's part in START_FROM_BACKUP. server/first-load.ts explains the steps. */
import { pause } from "@coracle/base/async";
import { type KubeClient, resources } from "@coracle/kube";
import { type Candidacy, isFirstStart, type ObservedLease } from "@coracle/lease-log";
import type { Logger, Phase } from "@coracle/pod";
import { messageOf } from "../errors.ts";
import { awaitsBackup, FIRST_LOAD_ANNOTATION } from "../server/first-load.ts";
import type { ServerSettings } from "./settings.ts";

const POLL_MS = 250;

export interface FirstLoadOptions {
  readonly kube: Pick<KubeClient, "get">;
  /** With the Lease of the first shard. */
  readonly settings: Pick<ServerSettings, "startFromBackup" | "leaseName">;
  readonly ownLeaseName: string;
  readonly logger: Pick<Logger, "debug">;
}

export class FirstLoadGate {
  readonly #options: FirstLoadOptions;
  /** True until the Lease says otherwise. */
  isAwaited: boolean;

  constructor(options: FirstLoadOptions) {
    this.#options = options;
    this.isAwaited = options.settings.startFromBackup === true;
  }

  annotate(record: Pick<ObservedLease, "annotations" | "epoch"> | undefined, candidacy: Candidacy): Candidacy {
    const { settings, ownLeaseName } = this.#options;
    if ("abstain" in candidacy || ownLeaseName !== settings.leaseName) return candidacy;
    const marked = (state: string): Candidacy => ({
      ...candidacy,
      annotations: { ...candidacy.annotations, [FIRST_LOAD_ANNOTATION]: state },
    });
    // A Lease that does not exist is observed with the epoch 0.
    if (this.isAwaited) return !record?.epoch && isFirstStart(candidacy) ? marked("awaited") : candidacy;
    return awaitsBackup(record?.annotations) ? marked("skipped") : candidacy;
  }

  phase(): Phase {
    const stopping = new AbortController();
    return { name: "first-load", start: () => void this.#follow(stopping.signal), stop: () => stopping.abort() };
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { kube, settings, logger } = this.#options;
    while (this.isAwaited && !signal.aborted) {
      try {
        const lease = await kube.get(resources.leases, settings.leaseName, { signal });
        this.isAwaited = awaitsBackup(lease.metadata?.annotations);
      } catch (error) {
        logger.debug("could not read whether the store waits for a backup", { reason: messageOf(error) });
      }
      await pause(POLL_MS, signal);
    }
  }
}
