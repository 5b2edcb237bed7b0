/**
 * Watches for exits during scenarios. A scenario's name does not say whom it kills, so its steps announce their faults.
 * Those then explain the same exits as in a store's drill, until the scenario ends.
 */
import { mainContainerName, nameOf, resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { ExitWatch, type ExitWatchOptions } from "../exit-watch.ts";
import { type ContainerExit, type FaultWindow, openWindow } from "../exits.ts";
import { exitAnomalies } from "../report.ts";
import { watchCollection } from "../watch.ts";
import type { ScenarioResult } from "./types.ts";

/** The kinds of the embedded cluster's faults that end containers, each with the store's fault that is like it. */
const ACTS_AS: Readonly<Record<string, string>> = {
  kill: "kill",
  "power-loss": "power-loss",
  "old-volume": "old-volume",
  "node-stop": "reboot",
  "bit-flip": "bit-flip",
  "lost-tail": "lost-tail",
  "volume-full": "disk-full",
  "fsync-error": "disk-full",
};

export class ScenarioExits implements Disposable {
  readonly #options: Omit<ExitWatchOptions, "windows">;
  readonly #windows: FaultWindow[] = [];
  readonly #pods = new Map<string, Pod>();
  #watch: ExitWatch | undefined;
  #stop: (() => void) | undefined;

  constructor(options: Omit<ExitWatchOptions, "windows">) {
    this.#options = options;
  }

  /** Resolves once the pods are known. Those of Jobs are left out, since they are meant to end. */
  async start(isOwn: (pod: Pod) => boolean): Promise<void> {
    const { kube, namespace } = this.#options;
    const isServer = (pod: Pod): boolean => isOwn(pod) && (pod.spec?.restartPolicy ?? "Always") === "Always";
    this.#stop = await watchCollection(kube, resources.pods, { namespace }, (event) => {
      const pods = (event.type === "replaced" ? event.objects : [event.object]).filter(isServer);
      this.#watch ??= new ExitWatch({ ...this.#options, windows: () => this.#windows }, pods);
      for (const pod of pods) {
        this.#pods.set(nameOf(pod), pod);
        this.#watch.observe(pod);
      }
    });
  }

  async during<T>(scenario: string, run: () => Promise<T>): Promise<T> {
    const first = this.#windows.push(openWindow(scenario, this.#options.now(), {}, "")) - 1;
    try {
      return await run();
    } finally {
      for (const window of this.#windows.slice(first)) window.toMs = this.#options.now();
    }
  }

  /** `spec` is that of a `Fault` object. */
  announce({ kind, pods, container }: Readonly<Record<string, unknown>>): void {
    const [actsAs, scenario] = [ACTS_AS[String(kind)], this.#windows.at(-1)];
    if (actsAs === undefined || scenario?.toMs !== Infinity) return;
    // A selector may match any of them.
    const targets = [...this.#pods.values()].filter((pod) => !Array.isArray(pods) || pods.includes(nameOf(pod)));
    for (const pod of targets) {
      const server = String(container ?? mainContainerName(pod));
      this.#windows.push({ ...openWindow(scenario.fault, scenario.fromMs, pod, server), actsAs });
    }
  }

  async exits(): Promise<ContainerExit[]> {
    return (await this.#watch?.exits()) ?? [];
  }

  [Symbol.dispose](): void {
    this.#stop?.();
    this.#watch?.stop();
  }
}

/** Adds to each result the first exit between its beginning and that of the next. Pure. */
export function withExits(results: readonly ScenarioResult[], exits: readonly ContainerExit[]): ScenarioResult[] {
  const resultAt = (ms: number) => results.findLast(({ atMs = 0 }) => atMs <= ms) ?? results[0];
  return results.map((result) => {
    const own = exitAnomalies(exits.filter(({ atMs }) => resultAt(atMs) === result));
    return { ...result, broken: [...result.broken, ...own.map(({ sentence }) => sentence)] };
  });
}
