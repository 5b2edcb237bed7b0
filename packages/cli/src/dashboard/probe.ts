/** Polls pods for their roles, details and shards while the dashboard shows them. `line` is how to reach them. */
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Deployment } from "../deployment.ts";
import { detailsOf, type Line } from "../details.ts";
import type { ClusterRef } from "../hints.ts";
import { rolesOf } from "../roles.ts";
import { shardsOf } from "../shards.ts";
import type { PodReports } from "./cards.ts";

/** Asking costs the pods CPU time. So the pauses are much longer than the questions take. */
const REST_FACTOR = 15;
const MIN_MS = 2_000;
const MAX_MS = 30_000;
/** How soon to ask again after pods have changed. */
const HURRY_MS = 500;

export class Probe {
  readonly #deployment: Deployment;
  readonly #line: Line & ClusterRef;
  readonly #pods: () => readonly Pod[];
  readonly #onReports: (reports: PodReports) => void;
  #timer: NodeJS.Timeout | undefined;
  #dueAt = 0;
  #isAsking = false;
  #isStopped = true;

  constructor(
    deployment: Deployment,
    line: Line & ClusterRef,
    pods: () => readonly Pod[],
    reports: (reports: PodReports) => void,
  ) {
    this.#deployment = deployment;
    this.#line = line;
    this.#pods = pods;
    this.#onReports = reports;
  }

  start(): void {
    this.#isStopped = false;
    this.#plan(0);
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  /** Call this when pods have changed, because another one may lead now. */
  hurry(): void {
    const isSoon = this.#dueAt < performance.now() + HURRY_MS;
    if (!this.#isAsking && !this.#isStopped && !isSoon) this.#plan(HURRY_MS);
  }

  #plan(inMs: number): void {
    clearTimeout(this.#timer);
    this.#dueAt = performance.now() + inMs;
    this.#timer = setTimeout(() => void this.#ask(), inMs);
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    const begun = performance.now();
    const pods = this.#pods();
    const reports = await Promise.all([
      rolesOf(this.#deployment, pods, this.#line),
      detailsOf(this.#deployment.system.details, pods, this.#line),
      shardsOf(this.#deployment, pods),
    ]).catch(() => undefined);
    this.#isAsking = false;
    if (this.#isStopped) return;
    if (reports) this.#onReports({ roles: reports[0], details: reports[1], shards: reports[2] });
    this.#plan(Math.min(MAX_MS, Math.max(MIN_MS, REST_FACTOR * (performance.now() - begun))));
  }
}
