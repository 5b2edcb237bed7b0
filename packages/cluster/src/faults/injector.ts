/**
 * Follows the fault objects: injects a fault when its object is created, undoes it when the object is deleted or its
 * time is over, and records the result in the object.
 */

import { messageOf } from "@coracle/base";
import { FAULT_RESOURCE, type FaultStatus, STRIKE_ANNOTATION } from "../machinery/fault-spec/api.ts";
import type { FaultSpec } from "../machinery/fault-spec/table.ts";
import { Retries } from "../machinery/retries.ts";
import { timestamp } from "../machinery/time.ts";
import type { Change, Fault, Stored } from "../machinery/types.ts";
import { FaultError } from "./errors.ts";
import { findFaultRow } from "./kinds.ts";
import { whyIneffective } from "./preflight.ts";
import { type PodTarget, podsOf, refOf } from "./targets.ts";
import type { ActiveFault, FaultEnvironment, FaultRef } from "./types.ts";

/** How long a fault stays listed after its end. */
const RETENTION_MS = 60_000;
const MAX_AFFECTED_IN_STATUS = 100;
const POLL_MS = 50;

export class FaultInjector {
  readonly #environment: FaultEnvironment;
  readonly #reportError: (error: unknown) => void;
  /** A queue of work for each fault, by uid, so that a fault can't be undone before it is injected. */
  readonly #workByFault = new Map<string, Promise<void>>();
  /** Ends the wait of a fault that has not struck yet, by uid. */
  readonly #abortByFault = new Map<string, AbortController>();
  readonly #active = new Map<string, ActiveFault>();
  readonly #cancelTimerByFault = new Map<string, () => void>();
  /** Status updates whose write failed and will be retried, by uid. */
  readonly #unwrittenStatuses = new Map<string, FaultStatus>();
  readonly #retries: Retries;
  #unsubscribe: (() => void) | undefined;

  constructor(environment: FaultEnvironment, report: (error: unknown) => void = console.error) {
    this.#environment = environment;
    this.#reportError = report;
    this.#retries = new Retries(environment.clock);
  }

  /** Removes the faults of an earlier run of the cluster, then begins to follow new ones. */
  async start(): Promise<void> {
    const { registry } = this.#environment;
    for (const fault of registry.list(FAULT_RESOURCE)) {
      if (fault.spec?.kind === "pause") this.#resumePausedPods(fault);
      // Its pod is paused while the snapshot is taken.
      if (fault.spec?.kind === "old-volume")
        for (const pod of podsOf(registry, fault.spec as PodTarget)) this.#environment.processes.thawPod(refOf(pod));
      await registry.delete(FAULT_RESOURCE, "", fault.metadata.name);
    }
    this.#unsubscribe = registry.subscribe(FAULT_RESOURCE, (change) => this.#onChange(change));
  }

  /** Resumes paused pods. If a cluster crashes, its pods continue to exist and would stay paused. */
  #resumePausedPods({ status }: Fault): void {
    for (const pod of status?.affected ?? []) {
      const [namespace = "", name = ""] = pod.split("/");
      this.#environment.processes.thawPod({ namespace, name });
    }
  }

  /** Resolves when everything that was requested for the fault so far has been done. */
  async settled(uid: string): Promise<void> {
    await this.#workByFault.get(uid);
  }

  unwrittenStatus(uid: string): FaultStatus | undefined {
    return this.#unwrittenStatuses.get(uid);
  }

  /** Undoes and removes all faults. */
  async stop(): Promise<void> {
    const { registry } = this.#environment;
    this.#retries.stop();
    await Promise.all(
      registry.list(FAULT_RESOURCE).map(({ metadata }) => registry.delete(FAULT_RESOURCE, "", metadata.name)),
    );
    await Promise.all(this.#workByFault.values());
    this.#unsubscribe?.();
  }

  #onChange({ type, object }: Change<Fault>): void {
    const { uid } = object.metadata;
    if (type === "ADDED") {
      const abort = new AbortController();
      this.#abortByFault.set(uid, abort);
      this.#queue(uid, () => this.#inject(object, abort.signal).finally(() => this.#abortByFault.delete(uid)));
    } else if (type === "DELETED") {
      this.#abortByFault.get(uid)?.abort(new FaultError("no-target", "It was cleared before it struck."));
      this.#queue(uid, () => this.#undo(uid));
    }
  }

  #queue(uid: string, work: () => Promise<void>): void {
    const before = this.#workByFault.get(uid) ?? Promise.resolve();
    const queued = before.then(work).catch((error) => this.#reportError(error));
    this.#workByFault.set(uid, queued);
    void queued.then(() => {
      if (this.#workByFault.get(uid) === queued) this.#workByFault.delete(uid);
    });
  }

  async #inject(fault: Stored<Fault>, signal: AbortSignal): Promise<void> {
    const spec = fault.spec as FaultSpec;
    const { kind, durationMs, force, ...values } = spec;
    const startTime = timestamp(this.#environment.clock.now());
    try {
      const message = whyIneffective(spec, this.#environment);
      if (message !== undefined && !force) throw new FaultError("no-target", message);
      const injected = await findFaultRow(kind)?.inject(values, this.#environment, this.#refOf(fault, signal));
      const damage = injected?.damage?.slice(0, MAX_AFFECTED_IN_STATUS);
      const affected = (injected?.affected ?? []).slice(0, MAX_AFFECTED_IN_STATUS);
      // A fault without `undo`, such as a kill, is over at once.
      const phase = injected?.undo ? "Active" : "Over";
      await this.#writeStatus(fault, {
        phase,
        affected,
        startTime,
        ...(message && { message }),
        ...(damage && { damage }),
      });
      if (injected?.undo) this.#keepActive(fault, injected, durationMs);
      else this.#deleteLater(fault);
    } catch (error) {
      if (!(error instanceof FaultError)) this.#reportError(error);
      await this.#writeStatus(fault, { phase: "Failed", message: messageOf(error), startTime });
      this.#deleteLater(fault);
    }
  }

  #refOf(fault: Stored<Fault>, signal: AbortSignal): FaultRef {
    const { registry, clock } = this.#environment;
    const { name, uid } = fault.metadata;
    const wait: FaultRef["wait"] = async (timeoutMs, isDue) => {
      for (let leftMs = timeoutMs; leftMs > 0 && !signal.aborted && !isDue?.(); leftMs -= POLL_MS)
        await new Promise<void>((resolve) => clock.after(Math.min(leftMs, POLL_MS), resolve));
      signal.throwIfAborted();
    };
    const isAskedToStrike = () =>
      STRIKE_ANNOTATION in (registry.get(FAULT_RESOURCE, "", name)?.metadata.annotations ?? {});
    const arm: FaultRef["arm"] = async (timeoutMs, isDue = () => false) => {
      await this.#writeStatus(fault, { phase: "Armed" });
      await wait(timeoutMs, () => isDue() || isAskedToStrike());
    };
    return { name, uid, signal, wait, arm };
  }

  #keepActive(fault: Stored<Fault>, injected: ActiveFault, durationMs: number | undefined): void {
    const { uid } = fault.metadata;
    this.#active.set(uid, injected);
    const end = () => this.#queue(uid, () => this.#end(fault));
    void injected.over?.then(end);
    if (durationMs !== undefined) this.#cancelTimerByFault.set(uid, this.#environment.clock.after(durationMs, end));
  }

  /** Ends a fault whose time or effect is over, unless it has ended already. */
  async #end(fault: Stored<Fault>): Promise<void> {
    if (!this.#active.has(fault.metadata.uid)) return;
    await this.#undo(fault.metadata.uid);
    const endTime = timestamp(this.#environment.clock.now());
    await this.#writeStatus(fault, { phase: "Over", endTime });
    this.#deleteLater(fault);
  }

  async #undo(uid: string): Promise<void> {
    this.#cancelTimerByFault.get(uid)?.();
    this.#cancelTimerByFault.delete(uid);
    const injected = this.#active.get(uid);
    this.#active.delete(uid);
    await injected?.undo?.();
  }

  #deleteLater({ metadata }: Stored<Fault>): void {
    const { registry, clock } = this.#environment;
    const preconditions = { uid: metadata.uid };
    const forget = () =>
      void registry.delete(FAULT_RESOURCE, "", metadata.name, { preconditions }).catch(() => undefined);
    this.#cancelTimerByFault.set(metadata.uid, clock.after(RETENTION_MS, forget));
  }

  /** Never rejects: the fault is in effect, and must be undone later, whether or not its status could be written. */
  async #writeStatus(fault: Stored<Fault>, update?: FaultStatus): Promise<void> {
    const { name, uid } = fault.metadata;
    const unwritten = this.#unwrittenStatuses.get(uid);
    const status = update ? { ...unwritten, ...update } : unwritten;
    if (!status) return;
    const change = (draft: Fault): false | undefined => {
      if (draft.metadata?.uid !== uid) return false;
      draft.status = { ...draft.status, ...status };
      return undefined;
    };
    const options = { subresource: "status", fieldManager: "fault-injector" } as const;
    try {
      await this.#environment.registry.modify(FAULT_RESOURCE, "", name, change, options);
      this.#unwrittenStatuses.delete(uid);
    } catch (error) {
      if (!unwritten) this.#reportError(error);
      this.#unwrittenStatuses.set(uid, status);
      this.#retries.schedule(uid, () => this.#queue(uid, () => this.#writeStatus(fault)));
    }
  }
}
