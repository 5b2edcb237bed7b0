/** The real planner in a model of its driver: a cache that lags, probes that may be cut off, and writes that take time. */
import { type Action, isWrite } from "../../src/core/actions.ts";
import { Planner } from "../../src/core/planner.ts";
import { nextResult, type ProbeAnswer, type ProbeResult } from "../../src/core/reports.ts";
import type { SimCluster } from "./cluster.ts";

export class SimGuard {
  readonly probes = new Map<string, ProbeResult>();
  /** The names of the pods that its probes don't reach. */
  cutOffFrom: readonly string[] = [];
  /** The template whose pods refuse its probes. */
  meshedRevision?: string;
  lagTicks = 1;
  latencyTicks = 1;
  readonly #planner: Planner;
  #history: ReturnType<SimCluster["snapshot"]>[] = [];
  #inFlight: { actions: Action[]; ticks: number } | undefined;

  constructor(
    readonly name: string,
    readonly cluster: SimCluster,
  ) {
    this.#planner = new Planner(
      cluster.kind === "validators" ? { statefulsets: [], validators: "s" } : { statefulsets: ["s"] },
    );
  }

  tick(): void {
    const listed = this.cluster.snapshot();
    this.#history = [...this.#history.slice(-this.lagTicks), listed];
    const [cached] = this.#history;
    for (const { metadata } of cached.pods) this.#probe(metadata.uid);
    if (this.#inFlight && --this.#inFlight.ticks > 0) return;
    for (const action of this.#inFlight?.actions ?? []) this.cluster.perform(action);
    this.#inFlight = undefined;
    if (this.#plan(cached).length === 0) return;
    this.#history = [this.cluster.snapshot()];
    this.#inFlight = { actions: this.#plan(this.#history[0]), ticks: this.latencyTicks };
  }

  #probe(uid: string): void {
    this.probes.set(uid, nextResult(this.probes.get(uid), this.#answerOf(uid), this.cluster.nowMs));
  }

  #answerOf(uid: string): ProbeAnswer {
    const { pods, serves, faultOf } = this.cluster;
    const pod = pods.find((each) => each.uid === uid);
    if (!pod || this.cutOffFrom.includes(pod.name) || ["node", "hang"].includes(faultOf(pod) ?? "")) return "silence";
    return serves(pod) && pod.revision !== this.meshedRevision ? "pass" : "refusal";
  }

  #plan({ sets, pods }: ReturnType<SimCluster["snapshot"]>): Action[] {
    return this.#planner.plan({ sets, pods, observer: this, nowMs: this.cluster.nowMs }).filter(isWrite);
  }
}
