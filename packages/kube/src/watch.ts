/**
 * A Kubernetes list-and-watch that reconnects until it is stopped.
 *
 * It lists the collection, then watches from the list's resourceVersion. Every event and bookmark advances the
 * resourceVersion, so a dropped connection resumes from there. If that version has expired (410 Gone), the collection
 * is listed again and reported as a whole (`replaced`), because there is no other way to know what was deleted
 * meanwhile. A half-open connection looks exactly like a quiet collection. It is found by its silence: servers send a
 * bookmark about every minute, and a connection that has been silent for `idleMs` is closed. The collection is then
 * listed again too: after a restore of etcd, the version may lie in the future, and the server waits for it in silence.
 */
import { pause } from "@coracle/base/async";
import type { Backoff } from "./backoff.ts";
import { errorFromStatus, isKubeError, KubeError } from "./errors.ts";
import { jsonLines } from "./lines.ts";
import type { StreamingResponse } from "./transport.ts";
import type { KubeList, KubeObject, KubeWatch, WatchEvent, WatchOptions } from "./types.ts";

/** The two requests that make up a watch. */
export interface WatchSource<T> {
  list(signal: AbortSignal): Promise<KubeList<T>>;
  open(resourceVersion: string, signal: AbortSignal): Promise<StreamingResponse>;
}

type Timing = Required<Pick<WatchOptions, "idleMs">> & Pick<WatchOptions, "onInterrupt">;

/** One line of a watch response, with only the fields that are checked here. */
interface RawEvent<T> {
  readonly type: string;
  readonly object: T;
}

const eventTypes: Readonly<Record<string, "added" | "modified" | "deleted">> = {
  ADDED: "added",
  MODIFIED: "modified",
  DELETED: "deleted",
};

export function startWatch<T extends KubeObject>(
  source: WatchSource<T>,
  backoff: Backoff,
  { signal, ...timing }: Timing & { readonly signal?: AbortSignal | undefined },
): KubeWatch<T> {
  const stopper = new AbortController();
  const watch = new Watch(source, backoff, timing, stopper.signal);
  const stop = () => {
    signal?.removeEventListener("abort", stop);
    stopper.abort();
  };
  if (signal?.aborted) stop();
  signal?.addEventListener("abort", stop, { once: true });
  const events = watch.events(stop);
  return { silentMs: () => watch.silentMs(), stop, [Symbol.asyncIterator]: () => events };
}

class Watch<T extends KubeObject> {
  readonly #source: WatchSource<T>;
  readonly #backoff: Backoff;
  readonly #timing: Timing;
  readonly #signal: AbortSignal;
  /** Undefined if the collection must be listed first. */
  #resourceVersion: string | undefined;
  #lastAliveAt = Number.NEGATIVE_INFINITY;

  constructor(source: WatchSource<T>, backoff: Backoff, timing: Timing, signal: AbortSignal) {
    this.#source = source;
    this.#backoff = backoff;
    this.#timing = timing;
    this.#signal = signal;
  }

  silentMs(): number {
    return performance.now() - this.#lastAliveAt;
  }

  async *events(stop: () => void): AsyncGenerator<WatchEvent<T>> {
    try {
      while (!this.#signal.aborted) {
        try {
          // The silence may also span several connections, if a proxy ends each one early.
          if (this.#resourceVersion === undefined || this.silentMs() >= this.#timing.idleMs) yield await this.#relist();
          yield* this.#follow(this.#resourceVersion ?? "");
        } catch (error) {
          if (!this.#signal.aborted) await this.#recover(error);
        }
      }
    } finally {
      stop();
    }
  }

  async #relist(): Promise<WatchEvent<T>> {
    const { items, resourceVersion } = await this.#source.list(this.#signal);
    this.#resourceVersion = resourceVersion;
    this.#markAlive();
    return { type: "replaced", objects: items };
  }

  /** Follows one connection from `resourceVersion` until it ends. */
  async *#follow(resourceVersion: string): AsyncGenerator<WatchEvent<T>> {
    const response = await this.#source.open(resourceVersion, this.#signal);
    const { idleMs } = this.#timing;
    const onIdle = () => response.destroy(new KubeError("timeout", `watch: nothing heard for ${idleMs} ms`));
    const idle = setTimeout(onIdle, idleMs);
    let hasReceived = false;
    try {
      for await (const line of jsonLines(response.chunks)) {
        idle.refresh();
        const event = this.#applyEvent(line as RawEvent<T>);
        hasReceived = true;
        if (event) yield event;
        idle.refresh();
      }
    } finally {
      clearTimeout(idle);
    }
    // Pause if the server ended the request without any event, so that it isn't asked again at once.
    if (!hasReceived) await pause(this.#backoff.next(), this.#signal);
  }

  /** Advances the resourceVersion. Returns undefined for a bookmark. */
  #applyEvent({ type, object }: RawEvent<T>): WatchEvent<T> | undefined {
    if (type === "ERROR") throw errorFromStatus("watch", object);
    this.#markAlive();
    // Not after a list: lists may succeed while every watch is answered with 410.
    this.#backoff.reset();
    this.#resourceVersion = object?.metadata?.resourceVersion ?? this.#resourceVersion;
    const eventType = eventTypes[type];
    return eventType && { type: eventType, object };
  }

  #markAlive(): void {
    this.#lastAliveAt = performance.now();
  }

  async #recover(error: unknown): Promise<void> {
    if (isKubeError(error, "gone", "timeout")) this.#resourceVersion = undefined;
    const retryAfterMs = isKubeError(error) ? (error.retryAfterSeconds ?? 0) * 1000 : 0;
    const waitMs = Math.max(retryAfterMs, this.#backoff.next());
    this.#timing.onInterrupt?.(error as Error, waitMs);
    await pause(waitMs, this.#signal);
  }
}
