/** Runs one pod: feeds events into its state machine (lifecycle.ts), and has `PodRuntime` do what `decide` asks. */

import { isDeepStrictEqual } from "node:util";
import { messageOf } from "@coracle/base";
import type { Pod } from "kubernetes-types/core/v1.js";
import { inBackground, reportError } from "../../machinery/background.ts";
import { isStatus } from "../../machinery/errors.ts";
import { isTerminated } from "../../machinery/pod-spec/phase.ts";
import type { AdmissionFailure } from "../admission.ts";
import { containerNamed } from "../containers.ts";
import { ContainerError } from "../errors.ts";
import type { KubeletHost } from "../host.ts";
import { runHook } from "../probes/hooks.ts";
import { runProbe } from "../probes/run-probe.ts";
import { volumeReferences } from "../volumes/volumes.ts";
import { type Action, decide, isEnding } from "./decide.ts";
import { eventRecordsFor, fieldPathOf } from "./events.ts";
import { type LifecycleEvent, reduce } from "./lifecycle.ts";
import { PodRuntime, StartError } from "./pod-runtime.ts";
import { restoreState } from "./restore.ts";
import type { SavedPod } from "./run-record.ts";
import { type RunningContainer, terminationMessage } from "./running-container.ts";
import { haveSameStatus, initialState, type PodState, probeOf, withNewContainers } from "./state.ts";
import { podStatus } from "./status.ts";
import { StatusWriter } from "./status-writer.ts";

export class PodWorker {
  readonly runtime: PodRuntime;
  readonly #host: KubeletHost;
  readonly #onGone: () => void;
  #pod: Pod;
  #state: PodState;
  #cancelWake: (() => void) | undefined;
  #cancelRefresh: (() => void) | undefined;
  readonly #status: StatusWriter;
  /** The pod and state from which the status was last written. */
  #reported: { readonly pod: Pod; readonly state: PodState } | undefined;
  /** Work in progress: writing to the pod's folder, or starting a container. */
  readonly #inFlight = new Set<Promise<void>>();
  /** Aborts postStart hooks. They have no timeout, and a container is only stopped after its hook. */
  readonly #ending = new AbortController();
  #refreshing: Promise<void> = Promise.resolve();
  /** Whether a source of the volumes, such as a ConfigMap, has changed since their setup began. */
  #areVolumesStale = false;
  #steps = 0;
  #isObjectGone = false;
  #isStopping = false;

  constructor(host: KubeletHost, pod: Pod, onGone: () => void) {
    this.#host = host;
    this.#pod = pod;
    this.#onGone = onGone;
    this.runtime = new PodRuntime(host, pod);
    const { registry, clock } = host.options;
    this.#state = initialState(pod, clock.now());
    const statusOf = (current: Pod) => podStatus(current, this.#state, host.hostIP(current), clock.now());
    this.#status = new StatusWriter(registry, clock, pod, statusOf);
  }

  get pod(): Pod {
    return this.#pod;
  }

  get state(): PodState {
    return this.#state;
  }

  /** Continues with what an earlier run of the cluster left of this pod. */
  restore(saved: SavedPod): void {
    const { clock } = this.#host.options;
    this.runtime.restorePodIP(saved.pod.podIP);
    const runs = saved.runs.map((record) => this.runtime.adopt(record));
    this.#state = restoreState(this.#pod, saved.pod, runs, this.#host.timing, clock.now());
    for (const running of this.runtime.containers.values()) this.#watchExit(running);
  }

  /** Starts to run the pod. Call `restore` or `refuse` first, if at all. */
  begin(): void {
    this.update(this.#pod);
  }

  /** Must be called when the Pod object has changed. */
  update(pod: Pod): void {
    const isRelabelled = !isDeepStrictEqual(downwardApiFields(this.#pod), downwardApiFields(pod));
    this.#pod = pod;
    this.#state = withNewContainers(this.#state, pod);
    if (isRelabelled) this.#volumesChanged();
    if (isTerminated(pod)) inBackground(() => this.runtime.network.close());
    const { deletionTimestamp, deletionGracePeriodSeconds = 30 } = pod.metadata ?? {};
    if (deletionTimestamp) this.#markDeleted(deletionGracePeriodSeconds * 1000);
    this.#step();
  }

  /** Must be called when the Pod object is gone because somebody deleted it by force. */
  objectRemoved(): void {
    this.#isObjectGone = true;
    this.#markDeleted(FORCED_GRACE_MS);
    this.#step();
  }

  #markDeleted(graceMs: number): void {
    if (this.#state.deletion !== undefined && this.#state.deletion.graceMs <= graceMs) return;
    this.#apply({ type: "deleted", graceMs });
    for (const { name, phase } of Object.values(this.#state.containers)) {
      if (phase === "stopping") this.runtime.containers.get(name)?.killAfter(graceMs);
    }
  }

  /** Fails the pod permanently because it exceeded a limit. */
  evict(message: string): void {
    if (this.#state.failed === undefined && this.#state.deletion === undefined)
      this.#dispatch({ type: "failed", reason: "Evicted", message });
  }

  /** Fails a pod that the node did not admit. */
  refuse(refusal: AdmissionFailure): void {
    this.#apply({ type: "failed", ...refusal });
  }

  /** Must be called when a config map, secret or claim has changed. `reference` looks like `ConfigMap/name`. */
  sourceChanged(reference: string): void {
    if (volumeReferences(this.#pod).has(reference)) this.#volumesChanged();
    this.#dispatch({ type: "sourceChanged" });
  }

  /** Ends all processes, but leaves the object as it is. */
  stop(graceMs: number): Promise<void> {
    return this.#endContainers((running) => {
      running.killAfter(graceMs);
      running.terminate();
    });
  }

  /** Kills all processes at once, without a grace period. */
  killAll(): Promise<void> {
    return this.#endContainers((running) => running.kill());
  }

  async #endContainers(end: (running: RunningContainer) => void): Promise<void> {
    this.#isStopping = true;
    this.#ending.abort();
    this.#cancelWake?.();
    this.#cancelRefresh?.();
    const running = [...this.runtime.containers.values()];
    for (const each of running) end(each);
    await Promise.all([...running.map(({ ended }) => ended), ...this.#inFlight, this.#status.close()]);
    this.#host.options.onPodEnded?.(this.#pod);
    await this.runtime.close();
  }

  /** Updates the state and records Kubernetes Events. Unlike `#dispatch`, takes no further steps. */
  #apply(event: LifecycleEvent): void {
    const { clock } = this.#host.options;
    const context = { pod: this.#pod, now: clock.now(), timing: this.#host.timing };
    this.#state = reduce(this.#state, event, context);
    for (const { type, reason, message, container } of eventRecordsFor(event, this.#state, this.#pod)) {
      const { namespace = "", name = "", uid = "" } = this.#pod.metadata ?? {};
      const fieldPath = container === undefined ? undefined : fieldPathOf(this.#pod, container);
      const involvedObject = { apiVersion: "v1", kind: "Pod", namespace, name, uid, ...(fieldPath && { fieldPath }) };
      this.#host.options.recordEvent(involvedObject, type, reason, message, "kubelet");
    }
  }

  /** Applies an event and takes the next steps. */
  #dispatch(event: LifecycleEvent): void {
    if (this.#isStopping) return;
    this.#apply(event);
    this.#step();
  }

  /** Performs the actions that are due, sets a timer for the next one, and reports the status. */
  #step(): void {
    if (this.#isStopping) return;
    this.#cancelWake?.();
    if (isEnding(this.#pod, this.#state)) this.#ending.abort();
    const { clock } = this.#host.options;
    const { actions, wakeAt } = decide(this.#pod, this.#state, clock.now());
    const step = ++this.#steps;
    for (const action of actions) {
      this.#perform(action);
      // The action has caused a further step, which has decided anew. Going on could start a container twice.
      if (this.#steps !== step) return;
    }
    if (wakeAt !== Number.POSITIVE_INFINITY) {
      this.#cancelWake = clock.after(Math.max(0, wakeAt - clock.now()), () => this.#step());
    }
    this.#reportStatus();
  }

  #reportStatus(): void {
    const { pod, state } = this.#reported ?? {};
    if (pod === this.#pod && state !== undefined && haveSameStatus(state, this.#state)) return;
    this.#reported = { pod: this.#pod, state: this.#state };
    this.#status.report();
  }

  #perform(action: Action): void {
    const perform = this.#effects[action.type] as (action: Action) => Promise<void> | void;
    inBackground(() => perform(action));
  }

  readonly #effects: {
    readonly [T in Action["type"]]: (action: Extract<Action, { type: T }>) => Promise<void> | void;
  } = {
    prepare: () => this.#track(this.#prepare()),
    start: ({ name }) => this.#track(this.#start(name)),
    stop: ({ name, graceMs }) => this.#stop(name, graceMs),
    probe: ({ name, kind }) => this.#probe(name, kind),
    showBackoff: ({ name }) => this.#dispatch({ type: "backoffShown", name }),
    fail: ({ reason, message }) => this.#dispatch({ type: "failed", reason, message }),
    remove: () => this.#remove(),
  };

  async #prepare(): Promise<void> {
    this.#apply({ type: "preparing" });
    this.#areVolumesStale = false;
    try {
      const wanted = this.#state.podIP ?? this.#pod.status?.podIP;
      this.#scheduleRefresh(await this.runtime.prepare(this.#pod, this.#state.startedAt, wanted));
      this.#dispatch({ type: "prepared", podIP: this.runtime.podIP });
      if (this.#areVolumesStale) this.#refreshVolumes();
    } catch (error) {
      this.#dispatch({ type: "prepareFailed", message: messageOf(error) });
    }
  }

  /**
   * Registers work in progress. When the kubelet stops or the pod is removed, this work is awaited. So containers that
   * it still starts are ended, and nothing is written to a deleted folder.
   */
  #track(work: Promise<void>): Promise<void> {
    this.#inFlight.add(work);
    return work.finally(() => this.#inFlight.delete(work));
  }

  async #start(name: string): Promise<void> {
    const attempt = (this.#state.containers[name]?.attempt ?? 0) + 1;
    this.#apply({ type: "starting", name });
    try {
      const running = await this.runtime.start(this.#pod, name, attempt);
      if (this.#isStopping) return await this.#endAtOnce(running);
      const hookFailure = await this.#postStart(name);
      if (this.#isStopping) return await this.#endAtOnce(running);
      this.#apply({ type: "started", name, containerID: running.containerID });
      if (hookFailure !== undefined) this.#apply({ type: "hookFailed", name, message: hookFailure });
      this.#watchExit(running);
      this.#step();
    } catch (error) {
      this.#startFailed(name, error);
    }
  }

  async #endAtOnce(running: RunningContainer): Promise<void> {
    running.kill();
    await running.ended;
  }

  async #postStart(name: string): Promise<string | undefined> {
    const container = containerNamed(this.#pod, name);
    const hook = container.lifecycle?.postStart;
    if (hook === undefined) return undefined;
    try {
      await runHook(hook, this.runtime.target(container), this.#ending.signal);
      return undefined;
    } catch (error) {
      return this.#ending.signal.aborted ? undefined : messageOf(error);
    }
  }

  #startFailed(name: string, error: unknown): void {
    const message = messageOf(error);
    if (error instanceof StartError) {
      const { containerID } = error;
      this.#dispatch({ type: "exited", name, exitCode: 128, reason: "StartError", message, containerID });
    } else {
      const reason = error instanceof ContainerError ? error.reason : "CreateContainerError";
      this.#dispatch({ type: "startFailed", name, reason, message });
    }
  }

  /** Reports when the container ends. */
  #watchExit(running: RunningContainer): void {
    const { name } = running;
    const reported = running.ended.then(({ exitCode, reason }) => {
      const { terminationMessagePolicy } = containerNamed(this.#pod, name);
      const usesLog = exitCode !== 0 && terminationMessagePolicy === "FallbackToLogsOnError";
      const path = this.runtime.folder.container(name).terminationMessage;
      const message = terminationMessage(path, usesLog ? running.log.path : undefined);
      this.#dispatch({ type: "exited", name, exitCode, ...(reason && { reason }), ...(message && { message }) });
    });
    reported.catch(reportError);
  }

  async #stop(name: string, graceMs: number): Promise<void> {
    this.#apply({ type: "stopping", name });
    await this.runtime.stop(containerNamed(this.#pod, name), graceMs);
  }

  async #probe(name: string, kind: "startup" | "liveness" | "readiness"): Promise<void> {
    const container = containerNamed(this.#pod, name);
    const probe = probeOf(container, kind);
    const probedContainerID = this.#state.containers[name]?.containerID;
    this.#apply({ type: "probing", name, kind });
    if (probe === undefined) return;
    await this.runtime.network.namespace?.sync();
    const { ok, output } = await runProbe(probe, this.runtime.target(container));
    // An exec probe may have reached a port that was opened since. It must be published before the pod counts as ready.
    if (ok && probe.exec) await this.runtime.network.namespace?.sync();
    // Ignore the result of a probe that belongs to an earlier run.
    if (this.#state.containers[name]?.containerID !== probedContainerID) return;
    this.#dispatch({ type: "probed", name, kind, ok, output });
  }

  async #remove(): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    this.#cancelWake?.();
    this.#cancelRefresh?.();
    await Promise.all([...this.#inFlight, this.#status.close()]);
    this.#host.options.onPodEnded?.(this.#pod);
    await this.runtime.release();
    if (!this.#isObjectGone) await this.#removeObject();
    this.#onGone();
  }

  async #removeObject(): Promise<void> {
    const { registry, clock } = this.#host.options;
    const { namespace = "", name = "", uid = "" } = this.#pod.metadata ?? {};
    try {
      await registry.delete("pods", namespace, name, { gracePeriodSeconds: 0, preconditions: { uid } });
    } catch (error) {
      if (isStatus(error, "NotFound") || isStatus(error, "Conflict")) return;
      clock.after(REMOVE_RETRY_MS, () => this.#removeObject());
    }
  }

  #volumesChanged(): void {
    if (this.#state.sandbox === "ready") this.#refreshVolumes();
    else this.#areVolumesStale = true;
  }

  /** Refreshes one after the other, since two at once would disturb each other's files. */
  #refreshVolumes(): void {
    this.#refreshing = this.#track(this.#refreshing.then(() => this.#refreshOnce()));
  }

  async #refreshOnce(): Promise<void> {
    if (this.#isStopping) return;
    try {
      this.#scheduleRefresh(await this.runtime.refreshVolumes(this.#pod));
    } catch {
      this.#scheduleRefresh(this.#host.options.clock.now() + REFRESH_RETRY_MS);
    }
  }

  #scheduleRefresh(at: number): void {
    this.#cancelRefresh?.();
    if (at === Number.POSITIVE_INFINITY || this.#isStopping) return;
    const { clock } = this.#host.options;
    this.#cancelRefresh = clock.after(Math.max(0, at - clock.now()), () => this.#refreshVolumes());
  }
}

/** The fields that can change and that volumes show through the downward API. */
const downwardApiFields = ({ metadata }: Pod) => [metadata?.labels, metadata?.annotations];

/** How much time a pod has to end if its object was already removed. */
const FORCED_GRACE_MS = 1_000;
const REFRESH_RETRY_MS = 10_000;
const REMOVE_RETRY_MS = 1_000;
