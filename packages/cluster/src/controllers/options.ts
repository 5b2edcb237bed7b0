/** The options of the controllers, and their defaults. */

import { isAbsolute } from "node:path";
import { defined, messageOf } from "@coracle/base";
import { ClusterError } from "../errors.ts";
import type { MetricsSource } from "./metrics-source.ts";

/** Called for reconciles that failed, except for errors that are expected and that a retry resolves. */
export type FailureLog = (controller: string, key: string, error: unknown, retryInMs: number) => void;

/** The address on which the API server listens. It is the endpoint of the service `kubernetes`. */
export interface ApiServerAddress {
  readonly host: string;
  readonly port: number;
}

/** All options have defaults, except for `volumesDir`. */
export interface ControllerOptions {
  /**
   * The folder for provisioned volumes; each has its own folder in it. Must be absolute. It is created with the first
   * volume.
   */
  readonly volumesDir: string;
  /** If undefined, the service `kubernetes` is not maintained. */
  readonly apiServer?: ApiServerAddress;
  /**
   * After this time without a heartbeat, a node is not ready. This is Kubernetes' node-monitor-grace-period; default 50
   * s.
   */
  readonly nodeGracePeriodMs: number;
  /** How long pods tolerate a node that is not ready, unless they say otherwise. The default in Kubernetes is 300 s. */
  readonly evictionTolerationMs: number;
  /** If there are more ended pods than this, the oldest are removed; default 12500, as in Kubernetes. */
  readonly maxTerminatedPods: number;
  /** The source of usage for the autoscaler. If absent, the autoscaler reports that metrics are missing. */
  readonly metrics?: MetricsSource;
  /**
   * Asks the server behind an APIService what it serves. Rejects with the reason if it does not answer. If absent, only
   * the Service is checked.
   */
  readonly discoverApi?: (name: string) => Promise<void>;
  /** How often the autoscaler checks its targets; default 15 s. */
  readonly autoscalerPeriodMs: number;
  /**
   * How long a StatefulSet waits before it replaces a pod that is gone; default 250 ms. See `statefulset/replacement-delay.ts`.
   */
  readonly replacementDelayMs: number;
  /** Called for reconciles that failed. By default, writes a line to standard error. */
  readonly logFailure: FailureLog;
}

export type ControllerSettings = Pick<ControllerOptions, "volumesDir"> & Partial<ControllerOptions>;

const warn: FailureLog = (controller, key, error, retryInMs) => {
  const message = messageOf(error);
  console.warn(`${controller}: ${key}: ${message}; trying again in ${retryInMs} ms`);
};

const defaults = {
  nodeGracePeriodMs: 50_000,
  evictionTolerationMs: 300_000,
  maxTerminatedPods: 12_500,
  autoscalerPeriodMs: 15_000,
  replacementDelayMs: 250,
  logFailure: warn,
} as const;

const known = new Set([...Object.keys(defaults), "volumesDir", "apiServer", "metrics", "discoverApi"]);

/**
 * Fills in the defaults. An option that is explicitly undefined counts as absent.
 * @throws ClusterError `bad-option` for an unknown key or a relative `volumesDir`
 */
export function resolveOptions(settings: ControllerSettings): ControllerOptions {
  const given = defined(settings);
  for (const key of Object.keys(given))
    if (!known.has(key))
      throw new ClusterError(
        "bad-option",
        `The controllers have no option ${key}; they have ${[...known].join(", ")}.`,
      );
  if (!isAbsolute(settings.volumesDir))
    throw new ClusterError("bad-option", `volumesDir must be an absolute path, not ${settings.volumesDir}.`);
  return { ...defaults, ...given };
}
