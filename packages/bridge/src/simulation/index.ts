/**
 * A seeded simulator for bridges. A system provides a `BridgeWorld`: its own bridge code between models of both chains.
 * The simulator makes transfers, begins and ends faults, and checks the bridge's invariants after every step.
 *
 * ```ts
 * const { problems, history } = await simulate(mezoWorld, { seed: 17 });
 * ```
 */
export { type SimulationOptions, type SimulationResult, simulate } from "./simulate.ts";
export type { BridgeFault, BridgeWorld, Loss } from "./world.ts";
