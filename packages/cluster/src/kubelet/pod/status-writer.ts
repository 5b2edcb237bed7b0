/** Writes a pod's status, one write at a time. Changes during a write are included in the next one. */
import { isDeepStrictEqual } from "node:util";
import type { Pod, PodStatus } from "kubernetes-types/core/v1.js";
import { isStatus } from "../../machinery/errors.ts";
import { isTerminated } from "../../machinery/pod-spec/phase.ts";
import type { Clock, Registry } from "../../machinery/types.ts";

export class StatusWriter {
  readonly #registry: Registry;
  readonly #clock: Clock;
  readonly #pod: { readonly namespace: string; readonly name: string; readonly uid: string };
  readonly #statusOf: (pod: Pod) => PodStatus;
  #writing: Promise<void> | undefined;
  #isDirty = false;
  #isClosed = false;

  /** `statusOf` is called for each write, with the current object. */
  constructor(registry: Registry, clock: Clock, { metadata }: Pod, statusOf: (pod: Pod) => PodStatus) {
    this.#registry = registry;
    this.#clock = clock;
    this.#pod = { namespace: metadata?.namespace ?? "", name: metadata?.name ?? "", uid: metadata?.uid ?? "" };
    this.#statusOf = statusOf;
  }

  /** Must be called when the status may have changed. */
  report(): void {
    this.#isDirty = true;
    this.#writing ??= this.#write();
  }

  /** Waits until all reported changes are written. Later changes are ignored. */
  async close(): Promise<void> {
    await this.#writing;
    this.#isClosed = true;
  }

  async #write(): Promise<void> {
    while (this.#isDirty && !this.#isClosed) {
      this.#isDirty = false;
      try {
        await this.#writeOnce();
      } catch (error) {
        if (!isStatus(error, "NotFound")) this.#clock.after(RETRY_MS, () => this.report());
        break;
      }
    }
    // Not in a `finally` of the promise, which runs later: a report in between would start no write.
    this.#writing = undefined;
  }

  async #writeOnce(): Promise<void> {
    const { namespace, name, uid } = this.#pod;
    const change = (draft: Pod): false | undefined => {
      // The status of a pod that has ended is final, whatever a later run of the cluster finds.
      if (draft.metadata?.uid !== uid || isTerminated(draft)) return false;
      const status = this.#statusOf(draft);
      if (isDeepStrictEqual(status, draft.status)) return false;
      Object.assign(draft, { status });
      return undefined;
    };
    await this.#registry.modify("pods", namespace, name, change, { subresource: "status", fieldManager: "kubelet" });
  }
}

const RETRY_MS = 1_000;
