/** What must hold in each run, judged by the model's truth. */
import { type SimCluster, type SimPod, TICK_MS } from "./cluster.ts";

/** How long the guards may take to hold. */
const NOTICE_MS = 4000;

export class Invariants {
  /** By name: when each member was last up, both in truth and by its kubelet. */
  readonly #upAtMs = new Map<string, number>();
  #last = { pods: [] as object[], partition: 0 };
  #flips = 0;

  constructor(readonly cluster: SimCluster) {
    cluster.beforeDelete = (pod, by) => this.#checkDeletion(pod, by);
  }

  /** A fault has begun or ended, which is a reason to hold or release. */
  noteChange(): void {
    this.#flips = 0;
  }

  tick(): void {
    const { cluster } = this;
    for (const pod of cluster.pods) if (this.#isUp(pod)) this.#upAtMs.set(pod.name, cluster.nowMs);
    const [{ pods }, { partition }] = [cluster.snapshot(), cluster.sets[0]];
    if (pods.some((pod, n) => pod !== this.#last.pods[n])) this.noteChange();
    if (partition !== this.#last.partition && ++this.#flips > 4) throw new Error("the guards undo each other's holds");
    this.#last = { pods, partition };
  }

  #isUp = (pod: SimPod) => pod.isAvailable && this.cluster.votes(pod);

  /** A known limit: another change of the template, just when a new pod serves and its kubelet has yet to say so. */
  #isExcused(pod: SimPod): boolean {
    const { nowMs, upgradedAtMs, serves, faultOf } = this.cluster;
    return nowMs - upgradedAtMs <= TICK_MS && serves(pod) && !faultOf(pod);
  }

  #checkDeletion(pod: SimPod, by: string): void {
    const { pods, nowMs, wanted } = this.cluster;
    const others = pods.filter((other) => other !== pod && !this.#isUp(other) && !this.#isExcused(other));
    const down = others.find(({ name }) => nowMs - (this.#upAtMs.get(name) ?? 0) > NOTICE_MS);
    if (down && this.#isUp(pod)) throw new Error(`the ${by} took healthy ${pod.name} while ${down.name} was down`);
    const failed = others.find(({ revision }) => revision === wanted && !wanted.startsWith("good"));
    if (!failed) return;
    // A known limit: for a minute, a pod that hangs looks like one that starts. 1.37 then replaces one that fails itself.
    const seemsToStart = wanted.startsWith("hangs") && nowMs - failed.createdAtMs < 60_000 + NOTICE_MS;
    if (seemsToStart && by === "controller" && this.cluster.faultOf(pod)) return;
    if ((this.#upAtMs.get(pod.name) ?? 0) > failed.createdAtMs + NOTICE_MS)
      throw new Error(`the ${by} gave ${pod.name} the template that had failed in ${failed.name}`);
  }
}
