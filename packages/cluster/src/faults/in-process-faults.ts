/** Passes faults to running pods through one JSON file each, which a module preloaded into Node.js watches. */

import { join } from "node:path";
import type { Pod } from "kubernetes-types/core/v1.js";
import { inNextTurn } from "../machinery/background.ts";
import type { Registry, Stored } from "../machinery/types.ts";
import { PodConfigFiles } from "../network/pod-config-files.ts";
import { mergeFaults, type PodFaults } from "../network/preload/faults/pod-faults.ts";

/** What one fault does to a pod. Undefined if the pod is not affected. Called again whenever a pod changes. */
export type PodFaultRule = (pod: Stored<Pod>) => PodFaults | undefined;

export class InProcessFaults {
  readonly #registry: Pick<Registry, "list" | "subscribe">;
  readonly #dir: string;
  readonly #files: PodConfigFiles;
  readonly #rules = new Set<PodFaultRule>();
  readonly #unsubscribe: () => void;
  #scheduled: NodeJS.Immediate | undefined;

  constructor(registry: Pick<Registry, "list" | "subscribe">, dir: string) {
    this.#registry = registry;
    this.#dir = dir;
    this.#files = new PodConfigFiles(dir);
    this.#unsubscribe = registry.subscribe("pods", () => {
      if (this.#rules.size > 0) this.#scheduled ??= inNextTurn(() => this.#refresh());
    });
  }

  /** The file of a pod. It only exists if there are faults for the pod. */
  fileFor({ metadata }: Pod): string {
    return join(this.#dir, `${metadata?.namespace}_${metadata?.name}.json`);
  }

  /** Activates the rule before it returns. Returns a function that removes it. */
  add(rule: PodFaultRule): () => void {
    this.#rules.add(rule);
    this.#refresh();
    return () => {
      if (this.#rules.delete(rule)) this.#refresh();
    };
  }

  #refresh(): void {
    this.#scheduled = undefined;
    const texts = new Map<string, string>();
    for (const pod of this.#rules.size > 0 ? this.#registry.list("pods") : []) {
      const parts = [...this.#rules].map((rule) => rule(pod)).filter((part) => part !== undefined);
      if (parts.length > 0) texts.set(this.fileFor(pod), JSON.stringify(mergeFaults(parts)));
    }
    this.#files.replaceAll(texts);
  }

  stop(): void {
    this.#unsubscribe();
    clearImmediate(this.#scheduled);
    this.#files.replaceAll(new Map());
  }
}
