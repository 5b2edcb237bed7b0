import type { ApiRegistry } from "../machinery/api-registry.ts";
import { createEventRecorder } from "../machinery/events.ts";
import type { Clock } from "../machinery/types.ts";
import { controllers } from "./controllers.ts";
import { type ControllerContext, type RunningController, runController } from "./harness/controller.ts";
import { withFieldManager } from "./harness/field-manager.ts";
import { type ControllerSettings, resolveOptions } from "./options.ts";

export interface ControllerDependencies extends Pick<ControllerContext, "issueToken"> {
  readonly registry: ApiRegistry;
  readonly clock: Clock;
  /** The cluster's root certificates in PEM. They are published in every namespace. */
  readonly caPem: string;
  readonly options: ControllerSettings;
}

export interface RunningControllers {
  /** Resolves when no controller has anything to do at the moment. For tests. */
  idle(): Promise<void>;
  /** Ends all watches and timers. Resolves when no reconcile is running. Idempotent. */
  stop(): Promise<void>;
}

/** Starts every controller. They only rely on the stored objects, so a restart is the same as a first start. */
export function startControllers(dependencies: ControllerDependencies): RunningControllers {
  const { clock, caPem, issueToken, options } = dependencies;
  const registry = withFieldManager(dependencies.registry);
  const record = createEventRecorder({ registry, clock });
  const context = { registry, clock, caPem, issueToken, record, options: resolveOptions(options) };
  const running = controllers.map((create) => runController(create(context), context));
  return {
    idle: () => allIdle(running),
    async stop() {
      await Promise.all(running.map((controller) => controller.stop()));
    },
  };
}

/** The work of one controller can trigger another, so wait until all are idle at the same time. */
async function allIdle(running: readonly RunningController[]): Promise<void> {
  while (!running.every(({ isIdle }) => isIdle)) await Promise.all(running.map((controller) => controller.idle()));
}
