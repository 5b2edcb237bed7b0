/** Polls the embedded cluster for the faults that would not affect a pod's programs, so that pages don't offer them. */
import { INEFFECTIVE_FAULTS_PATH, type IneffectiveFaults } from "@coracle/cluster/faults";
import type { KubeClient } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { actions } from "./actions.ts";

/** No object changes when a container's shell starts its program. */
const POLL_MS = 3000;

export class FaultSupport {
  readonly #kube: Pick<KubeClient, "raw">;
  readonly #onChange: () => void;
  #ineffective: IneffectiveFaults = {};
  #timer: NodeJS.Timeout | undefined;

  constructor(kube: Pick<KubeClient, "raw">, onChange: () => void) {
    this.#kube = kube;
    this.#onChange = onChange;
  }

  /** The ids of the actions that the cluster would refuse for this pod. */
  refusedActions({ metadata }: Pod): string[] {
    const kinds = this.#ineffective[`${metadata?.namespace}/${metadata?.name}`] ?? [];
    return actions.filter(({ kind }) => kinds.includes(kind)).map(({ id }) => id);
  }

  start(): void {
    this.#timer = setInterval(() => void this.#poll(), POLL_MS);
    void this.#poll();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async #poll(): Promise<void> {
    const request = { method: "GET", path: INEFFECTIVE_FAULTS_PATH } as const;
    const latest = await this.#kube.raw<IneffectiveFaults>(request).catch(() => this.#ineffective);
    if (JSON.stringify(latest) === JSON.stringify(this.#ineffective)) return;
    this.#ineffective = latest;
    this.#onChange();
  }
}
