/** Polls pods for their roles, details, shards and backups while the dashboard shows them. `access` is how to reach them. */

import { isPodReady } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { backupStatusOf } from "../backups/status.ts";
import { dataPodsOf } from "../connection/data-pods.ts";
import { type ClusterAccess, detailsOf } from "../connection/details.ts";
import type { SystemDeployment } from "../deployment/deployment.ts";
import { rolesOf } from "../deployment/roles.ts";
import type { ClusterRef } from "../hints.ts";
import { dataStatusOf } from "../integrity/status.ts";
import { shardsOf } from "../shards.ts";
import type { PodReports } from "./cards.ts";

/** Polling costs the pods CPU time, so the pause is this multiple of the last poll's duration. */
const PAUSE_FACTOR = 15;
const MIN_MS = 2_000;
const MAX_MS = 30_000;
/** How soon to ask again after pods have changed. */
const POLL_SOON_MS = 500;

export class PodPoller {
  readonly #deployment: SystemDeployment;
  readonly #access: ClusterAccess & ClusterRef;
  readonly #pods: () => readonly Pod[];
  readonly #onReports: (reports: PodReports) => void;
  #timer: NodeJS.Timeout | undefined;
  #dueAt = 0;
  #isPolling = false;
  #isStopped = true;

  constructor(
    deployment: SystemDeployment,
    access: ClusterAccess & ClusterRef,
    pods: () => readonly Pod[],
    reports: (reports: PodReports) => void,
  ) {
    this.#deployment = deployment;
    this.#access = access;
    this.#pods = pods;
    this.#onReports = reports;
  }

  start(): void {
    this.#isStopped = false;
    this.#schedule(0);
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  /** Call this when pods have changed, because another one may lead now. */
  pollSoon(): void {
    const isSoon = this.#dueAt < performance.now() + POLL_SOON_MS;
    if (!this.#isPolling && !this.#isStopped && !isSoon) this.#schedule(POLL_SOON_MS);
  }

  #schedule(inMs: number): void {
    clearTimeout(this.#timer);
    this.#dueAt = performance.now() + inMs;
    this.#timer = setTimeout(() => void this.#poll(), inMs);
  }

  async #poll(): Promise<void> {
    this.#isPolling = true;
    const begun = performance.now();
    const pods = this.#pods();
    const unready = pods.filter((pod) => !isPodReady(pod));
    const reports = await Promise.all([
      rolesOf(this.#deployment, pods, this.#access),
      detailsOf(this.#deployment.system.details, pods, this.#access),
      shardsOf(this.#deployment, pods),
      backupStatusOf(this.#deployment),
      dataStatusOf(this.#deployment.kube, dataPodsOf(this.#deployment.system.integrity, unready)),
    ]).catch(() => undefined);
    this.#isPolling = false;
    if (this.#isStopped) return;
    if (reports) {
      const [roles, details, shards, backups, data] = reports;
      this.#onReports({ roles, details, shards, backups, data });
    }
    this.#schedule(Math.min(MAX_MS, Math.max(MIN_MS, PAUSE_FACTOR * (performance.now() - begun))));
  }
}
