/**
 * A member's part in START_FROM_BACKUP and STANDBY. server/first-load.ts explains the steps.
 *
 * @format kvstore: `awaits-backup`, and the Lease's annotation `coracle.dev/start-from-backup`
 * The empty file exists while a new store waits for the backup that it starts from. The annotation records the progress
 * of loading that backup.
 * @since 0.2.0: older releases ignore both, and serve clients.
 */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { pause } from "@coracle/base/async";
import { replaceFile } from "@coracle/base/files";
import { type KubeClient, resources } from "@coracle/kube";
import { type Candidacy, isFirstStart, type ObservedLease } from "@coracle/lease-log";
import { type Logger, leaseExists, type Phase } from "@coracle/pod";
import { messageOf } from "../errors.ts";
import { awaitsBackup, FIRST_LOAD_ANNOTATION } from "../server/first-load.ts";
import type { ServerSettings } from "./settings.ts";

const POLL_MS = 250;
/** In the data folder while the store waits, so that this outlives the Lease and the process. */
const MARKER_FILE = "awaits-backup";

export interface FirstLoadOptions {
  readonly kube: Pick<KubeClient, "get">;
  /** With the Lease of the first shard. */
  readonly settings: Pick<ServerSettings, "startFromBackup" | "standby" | "leaseName" | "dataDir">;
  readonly ownLeaseName: string;
  readonly logger: Pick<Logger, "debug">;
}

export class FirstLoadGate {
  readonly #options: FirstLoadOptions;
  readonly #marker: string;
  #hasFounded = false;
  /** True until the Lease says otherwise. */
  isAwaited: boolean;
  readonly isStandby: boolean;
  hasWaited: boolean;
  mayOpen = (): boolean => true;

  constructor(options: FirstLoadOptions) {
    this.#options = options;
    this.#marker = join(options.settings.dataDir, MARKER_FILE);
    this.hasWaited = existsSync(this.#marker);
    this.isStandby = options.settings.standby === true;
    this.isAwaited = this.isStandby || options.settings.startFromBackup === true;
  }

  annotate(record: Pick<ObservedLease, "annotations" | "epoch"> | undefined, candidacy: Candidacy): Candidacy {
    const { settings, ownLeaseName } = this.#options;
    if ("abstain" in candidacy || ownLeaseName !== settings.leaseName) return candidacy;
    const marked = (state: string): Candidacy => ({
      ...candidacy,
      annotations: { ...candidacy.annotations, [FIRST_LOAD_ANNOTATION]: state },
    });
    if (!this.isAwaited) return awaitsBackup(record?.annotations) ? marked("skipped") : candidacy;
    if (leaseExists(record)) return candidacy;
    if (!isFirstStart(candidacy))
      return this.#hasFounded || existsSync(this.#marker) ? marked("interrupted") : candidacy;
    this.#hasFounded = true;
    return marked("awaited");
  }

  phase(): Phase {
    const stopping = new AbortController();
    const start = async (): Promise<void> => {
      if (this.isAwaited) void this.#follow(stopping.signal);
      else await this.#remember(false);
    };
    return { name: "first-load", start, stop: () => stopping.abort() };
  }

  async #remember(isAwaited: boolean): Promise<void> {
    if (isAwaited !== existsSync(this.#marker)) await (isAwaited ? replaceFile(this.#marker, "") : rm(this.#marker));
    this.isAwaited = isAwaited;
    this.hasWaited ||= isAwaited;
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { kube, settings, logger } = this.#options;
    while (this.isAwaited && !signal.aborted) {
      try {
        const lease = await kube.get(resources.leases, settings.leaseName, { signal });
        await this.#remember(awaitsBackup(lease.metadata?.annotations) || (this.hasWaited && !this.mayOpen()));
      } catch (error) {
        logger.debug("could not read whether the store waits for a backup", { reason: messageOf(error) });
      }
      await pause(POLL_MS, signal);
    }
  }
}
