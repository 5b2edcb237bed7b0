/** Follows the logs of all pods of a group. */

import { setTimeout as delay } from "node:timers/promises";
import { readLines } from "@coracle/base/lines";
import { type KubeClient, mainContainerName } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { formatLogLine } from "./log-line.ts";
import type { FeedLine } from "./protocol.ts";

/** Each pod needs a connection to the API server. If there are more pods, the logs of the others are left out. */
const MAX_PODS = 20;
const TAIL_LINES = 20;
const MAX_LINE_LENGTH = 64_000;
/** A log ends when its container does. It is opened again after this time. */
const PAUSE_MS = 1_000;

export class Logs {
  readonly #kube: KubeClient;
  readonly #notify: (line: Omit<FeedLine, "id">) => void;
  readonly #readers = new Map<string, AbortController>();
  /** When the newest line of each pod was written. */
  readonly #lastLineTimes = new Map<string, string>();

  constructor(kube: KubeClient, publish: (line: Omit<FeedLine, "id">) => void) {
    this.#kube = kube;
    this.#notify = publish;
  }

  /** Begins to follow pods that are new, and stops with those that have gone. */
  follow(pods: readonly Pod[]): void {
    const wanted = new Map(pods.slice(0, MAX_PODS).map((pod) => [pod.metadata?.uid ?? "", pod]));
    for (const uid of [...this.#readers.keys()].filter((each) => !wanted.has(each))) {
      this.#close(uid);
      this.#lastLineTimes.delete(uid);
    }
    for (const [uid, pod] of wanted) {
      if (this.#readers.has(uid)) continue;
      const stop = new AbortController();
      this.#readers.set(uid, stop);
      void this.#read(uid, pod, stop.signal);
    }
  }

  stop(): void {
    for (const uid of this.#readers.keys()) this.#close(uid);
  }

  #close(uid: string): void {
    this.#readers.get(uid)?.abort();
    this.#readers.delete(uid);
  }

  async #read(uid: string, pod: Pod, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // The newest lines come again when the log is opened again. Lines that were written together have the same time.
      const lastSeenTime = this.#lastLineTimes.get(uid) ?? "";
      try {
        for await (const { at, text } of this.#lines(pod, signal)) {
          if (at <= lastSeenTime) continue;
          this.#lastLineTimes.set(uid, at);
          this.#notify({ at, from: pod.metadata?.name ?? "", ...formatLogLine(text) });
        }
      } catch {
        // The container does not run at the moment.
      }
      await delay(PAUSE_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  async *#lines(pod: Pod, signal: AbortSignal): AsyncGenerator<{ readonly at: string; readonly text: string }> {
    const { name = "", namespace = "" } = pod.metadata ?? {};
    const options = {
      namespace,
      container: mainContainerName(pod),
      follow: true,
      timestamps: true,
      tailLines: TAIL_LINES,
      signal,
    };
    for await (const line of readLines(await this.#kube.logs(name, options), { maxLength: MAX_LINE_LENGTH })) {
      const end = line.indexOf(" ");
      if (end > 0) yield { at: line.slice(0, end), text: line.slice(end + 1) };
    }
  }
}
