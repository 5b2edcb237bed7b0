/** The secret by which the pods of a system recognize each other. It may change while they run. */
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "@coracle/base";
import type { KubeClient } from "@coracle/kube";
import { ensureSecret } from "./ensure-secret.ts";
import { PodError } from "./errors.ts";
import type { Logger } from "./logging/types.ts";

export interface SharedSecretOptions {
  readonly kube: Pick<KubeClient, "get" | "replace">;
  /** Name of the Secret, see `ensureSecret`. The text is under its key `secret`. */
  readonly name: string;
  readonly namespace: string;
  /** Parses the text into values. If it throws, the last valid values stay in use. */
  readonly parse: (text: string) => readonly string[];
  readonly logger: Logger;
  /** How often to look for a changed text; default 20 000. */
  readonly pollMs?: number;
  /** @deprecated Use `pollMs`. */
  readonly lookMs?: number;
}

export interface SharedSecret {
  /** The values that are valid now; empty until some were read. */
  values(): readonly string[];
  /**
   * `unknown`: not read yet, or not usable. `absent`: there is no such Secret, or this pod may not read it. Once
   * `known`, it stays `known`.
   */
  state(): "unknown" | "absent" | "known";
  /** Resolves within seconds, after the first attempt to read the Secret, whether or not it succeeded. */
  looked(): Promise<void>;
  stop(): void;
}

/** The polling interval while the state is `unknown`: short, because the pod waits for the secret. */
const FIRST_POLL_MS = 250;

/**
 * Reads the Secret at once and then at intervals, so that a change takes effect without a restart. Failures are logged,
 * and the last known values stay in use.
 */
export function followSharedSecret(options: SharedSecretOptions): SharedSecret {
  const { kube, name, namespace, parse, logger } = options;
  const pollMs = options.pollMs ?? options.lookMs ?? 20_000; // Former name
  const stopping = new AbortController();
  const { signal } = stopping;
  const make = { secret: () => randomBytes(32).toString("hex") };
  const isUnset = (text: string): boolean => text.trim() === "";
  let values: readonly string[] = [];
  let state: ReturnType<SharedSecret["state"]> = "unknown";
  let lastProblem = "";

  const check = async (): Promise<void> => {
    try {
      const { secret = "" } = await ensureSecret({ kube, name, namespace, make, isUnset, signal });
      values = parse(secret);
      state = "known";
      lastProblem = "";
    } catch (error) {
      if (signal.aborted) return;
      if (state === "unknown" && error instanceof PodError) state = "absent";
      const problem = messageOf(error);
      if (problem !== lastProblem) logger.warn("could not read the secret that members share", { reason: problem });
      lastProblem = problem;
    }
  };
  const follow = async (): Promise<void> => {
    while (!signal.aborted) {
      await delay(state === "unknown" ? FIRST_POLL_MS : pollMs, undefined, { signal, ref: false }).catch(() => {});
      if (!signal.aborted) await check();
    }
  };
  const first = check();
  void first.then(follow);
  return { values: () => values, state: () => state, looked: () => first, stop: () => stopping.abort() };
}
