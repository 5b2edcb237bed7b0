/** The interface of a controller, and the loop that runs it with a work queue. */

import type { ApiRegistry } from "../../machinery/api-registry.ts";
import { isStatus } from "../../machinery/errors.ts";
import type { EventRecorder } from "../../machinery/events.ts";
import type { IssuedToken, TokenRequest } from "../../machinery/token-request.ts";
import type { Clock } from "../../machinery/types.ts";
import type { ControllerOptions } from "../options.ts";
import { WorkQueue } from "./queue.ts";
import { type ObjectKey, parseKey, type Watch } from "./watch.ts";

/** A control loop: it changes the registry until it matches what the objects of one kind ask for. */
export interface Controller {
  /** The controller's name in Kubernetes, such as `statefulset-controller`. */
  readonly name: string;
  readonly watches: readonly Watch[];
  /**
   * Handles one object. It runs again whenever a watch reports the key, after the returned number of milliseconds, and
   * with back-off after an error. It never runs twice at the same time for the same key.
   */
  reconcile(key: ObjectKey): Promise<number | undefined>;
  /**
   * How many objects may be handled at the same time; default 16. Use 1 if each decision must see the results of the
   * others.
   */
  readonly concurrency?: number;
}

export interface RunningController {
  readonly isIdle: boolean;
  idle(): Promise<void>;
  stop(): Promise<void>;
}

const DEFAULT_CONCURRENCY = 16;

/**
 * Expected errors: another writer was faster, or the object or its namespace is being deleted. A retry resolves these.
 * Admission may also forbid something because of a quota or a limit, which the object's events report.
 */
const isExpectedError = (error: unknown) =>
  isStatus(error, "Conflict") ||
  isStatus(error, "NotFound") ||
  isStatus(error, "AlreadyExists") ||
  isStatus(error, "Forbidden");

/** Subscribes the controller to its watches and runs it until it is stopped. */
export function runController(
  controller: Controller,
  { registry, clock, options }: ControllerContext,
): RunningController {
  const queue = new WorkQueue({
    clock,
    concurrency: controller.concurrency ?? DEFAULT_CONCURRENCY,
    process: (key) => controller.reconcile(parseKey(key)),
    onFailure: (key, error, retryInMs) => {
      if (!isExpectedError(error)) options.logFailure(controller.name, key, error, retryInMs);
    },
  });
  const unsubscribe = controller.watches.map((watch) => watch(registry, (key) => queue.add(key)));
  return {
    get isIdle() {
      return queue.isIdle;
    },
    idle: () => queue.idle(),
    stop() {
      for (const end of unsubscribe) end();
      return queue.stop();
    },
  };
}

export interface ControllerContext {
  readonly registry: ApiRegistry;
  readonly clock: Clock;
  readonly record: EventRecorder;
  /** The cluster's root certificates in PEM. They are published in every namespace. */
  readonly caPem: string;
  /** Without it, Secrets for service-account tokens stay empty. */
  readonly issueToken?: ((request: TokenRequest) => Promise<IssuedToken>) | undefined;
  readonly options: ControllerOptions;
}
