/**
 * Holds a StatefulSet's rollout while a member is down, and replaces that member first. `core` decides, and is pure;
 * `driver` watches, probes and writes. Several guards can run side by side.
 *
 * ```ts
 * const options = { name: hostname(), labelSelector: "app=kvstore", statefulsets: ["kvstore"] };
 * await new RolloutGuard(await connectKube(), options, console).run(signal);
 * ```
 */
export { describeHolds } from "./core/explain.ts";
export { checkReplicas } from "./driver/check-replicas.ts";
export { RolloutGuard } from "./driver/guard.ts";
export type { GuardLogger, GuardOptions } from "./driver/options.ts";
