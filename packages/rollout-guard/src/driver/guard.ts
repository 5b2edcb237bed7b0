/** The guard's loop: it follows the members, decides, and acts. */
import { once } from "node:events";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "@coracle/base";
import { pause } from "@coracle/base/async";
import { isKubeError, isPodReady, type KubeClient, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { type Action, isWrite, warning } from "../core/actions.ts";
import type { Observation } from "../core/members.ts";
import { Planner } from "../core/planner.ts";
import { storedReports } from "../core/reports.ts";
import { listObjects, Mirror, readShardState } from "./observe.ts";
import type { GuardLogger, GuardOptions } from "./options.ts";
import { createReporter, perform, type Reporter } from "./perform.ts";
import { Probes } from "./probes.ts";
import { enlargeVolumes } from "./volumes.ts";

const DECIDE_MS = 100;
/** While a pod is not ready, probes must come several times as often as the kubelet's. */
const PROBE_MS = { allReady: 500, otherwise: 200 };
const SHARDS_MS = 2000;
const VOLUMES_MS = 10_000;
/** A watch can miss changes without an error, as after a restore of etcd. */
const LIST_MS = 20_000;
const RETRY_MS = 1000;
/** Somebody may undo a patch, such as a guard of an earlier release. It is not repeated more often than this. */
const INSIST_MS = 1000;
/** Within the pod's grace period. */
const LINGER_MS = 3000;

/** Paces the rollouts of one installation, undoes scale-downs that stop it, and enlarges its PVCs. */
export class RolloutGuard {
  readonly #kube: KubeClient;
  readonly #options: GuardOptions;
  readonly #logger: GuardLogger;
  readonly #report: Reporter;
  readonly #planner: Planner;
  readonly #probes = new Probes();
  readonly #sets = new Mirror<StatefulSet>();
  readonly #pods = new Mirror<Pod>();
  readonly #lastPatches = new Map<string, { readonly patch: object; readonly atMs: number }>();
  #needlessLists = 0;

  constructor(kube: KubeClient, options: GuardOptions, logger: GuardLogger) {
    this.#kube = kube;
    this.#options = options;
    this.#logger = logger;
    this.#report = createReporter(kube, logger);
    this.#planner = new Planner(options);
  }

  /** Resolves after `stop` has aborted; holds stay, for the next guard. Rejects if its first list fails. */
  async run(stop: AbortSignal): Promise<void> {
    const { pods } = await this.#list();
    await this.#probes.ask(pods);
    const lifetime = new AbortController();
    const { signal } = lifetime;
    const { labelSelector, volumeSizes = [] } = this.#options;
    const onInterrupt = (error: Error) => this.#logger.warn("can't follow the members", { reason: error.message });
    const options = { labelSelector, signal, onInterrupt };
    await Promise.all([
      this.#sets.follow(this.#kube.watch(resources.statefulSets, options)),
      this.#pods.follow(this.#kube.watch(resources.pods, options)),
      this.#probe(signal),
      this.#repeat(DECIDE_MS, signal, () => this.#reconcile(signal)),
      this.#repeat(LIST_MS, signal, () => this.#list()),
      this.#repeat(SHARDS_MS, signal, () => this.#readShards()),
      this.#repeat(VOLUMES_MS, signal, () => enlargeVolumes(this.#kube, this.#report, volumeSizes)),
      this.#untilDismissed(stop).then(() => lifetime.abort()),
    ]);
  }

  /** Upgrades replace guards just when probes fail for a moment. A report left behind would hold until it expires. */
  async #untilDismissed(stop: AbortSignal): Promise<void> {
    if (!stop.aborted) await once(stop, "abort");
    const hasReport = () => this.#sets.objects.flatMap(storedReports).some(({ guard }) => guard === this.#options.name);
    const deadline = AbortSignal.timeout(LINGER_MS);
    while (hasReport() && !deadline.aborted) await pause(DECIDE_MS, deadline);
  }

  async #probe(signal: AbortSignal): Promise<void> {
    // Not awaited, so that a silent pod does not delay the news of the others.
    do void this.#probes.ask(this.#pods.objects);
    while (await pause(this.#pods.objects.every(isPodReady) ? PROBE_MS.allReady : PROBE_MS.otherwise, signal));
  }

  async #repeat(everyMs: number, signal: AbortSignal, task: () => Promise<unknown>): Promise<void> {
    let lastFailure: string | undefined;
    do {
      const failure = await task().then(() => undefined, messageOf);
      if (failure && failure !== lastFailure) this.#logger.warn("a request failed; retrying", { reason: failure });
      lastFailure = failure;
    } while (await pause(lastFailure ? Math.max(everyMs, RETRY_MS) : everyMs, signal));
  }

  async #readShards(): Promise<void> {
    this.#planner.noteShards(await readShardState(this.#kube, this.#options), Date.now());
  }

  async #list(): Promise<Observation> {
    const before = this.#observe();
    const { sets, pods } = await listObjects(this.#kube, this.#options);
    this.#sets.correct(before.sets, sets);
    this.#pods.correct(before.pods, pods);
    return { ...this.#observe(), sets, pods };
  }

  #observe(): Observation {
    const observer = { name: this.#options.name, probes: this.#probes.results };
    return { sets: this.#sets.objects, pods: this.#pods.objects, observer, nowMs: Date.now() };
  }

  async #reconcile(signal: AbortSignal): Promise<void> {
    this.#planner.noteScaleDowns(this.#observe());
    let actions = this.#plan(this.#observe());
    if (actions.some(isWrite)) {
      // The mirrors only say when to look: they may lag, even behind the guard's own last step.
      const [listed] = await Promise.all([this.#list(), this.#readShards()]);
      actions = this.#plan(listed);
      if (actions.some(isWrite)) this.#needlessLists = 0;
      else await pause(Math.min(RETRY_MS, DECIDE_MS * this.#needlessLists++), signal);
    } else this.#needlessLists = 0;
    const outcomes = await Promise.allSettled(actions.map((action) => this.#perform(action)));
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  }

  #plan(observation: Observation): Action[] {
    return this.#planner.plan(observation).filter((action) => !this.#isRepetition(action));
  }

  #isRepetition(action: Action): boolean {
    if (action.do !== "patch") return false;
    const last = this.#lastPatches.get(targetOf(action));
    return last !== undefined && Date.now() - last.atMs < INSIST_MS && isDeepStrictEqual(last.patch, action.patch);
  }

  async #perform(action: Action): Promise<void> {
    const object = { ...action.set.object, apiVersion: "apps/v1", kind: "StatefulSet" };
    try {
      await perform(this.#kube, action);
      if (action.do === "patch") this.#lastPatches.set(targetOf(action), { patch: action.patch, atMs: Date.now() });
      if (action.event) await this.#report(object, action.event);
    } catch (error) {
      if (isKubeError(error, "conflict", "not-found")) return;
      if (isKubeError(error, "forbidden")) await this.#report(object, warning("GuardForbidden", error.message));
      throw error;
    }
  }
}

const targetOf = ({ set, patch }: Action & { readonly do: "patch" }): string =>
  `${set.name}/${"spec" in patch ? "spec" : "metadata"}`;
