/** Runs a bridge through random transfers and faults from a seed, and checks its invariants (`invariants.ts`). */
import { Random } from "@coracle/sim";
import { checkEnds, checkSafety } from "./invariants.ts";
import type { BridgeWorld } from "./world.ts";

export interface SimulationOptions {
  readonly seed: number;
  /** The number of steps with transfers and faults. Default: 40. */
  readonly steps?: number;
  /** The number of steps without faults within which every transfer must then end. Default: 200. */
  readonly maxCalmSteps?: number;
}

export interface SimulationResult {
  /** The invariants that were violated. Empty if the bridge kept them. */
  readonly problems: readonly string[];
  /** When each fault began and ended. */
  readonly history: readonly string[];
  /** How many transfers came to each end. A run without any has shown nothing. */
  readonly credited: number;
  readonly paid: number;
  readonly returned: number;
}

const TRANSFER_CHANCE = 0.3;
const FAULT_CHANCE = 0.2;
const HEAL_CHANCE = 0.15;
/** The number of fault-free steps between two calls of `checkEnds`, which asks the bridge about every transfer. */
const CHECK_EVERY = 4;

/** Runs one seed. The same seed gives the same run. */
export async function simulate(
  createWorld: (random: Random) => BridgeWorld | Promise<BridgeWorld>,
  { seed, steps = 40, maxCalmSteps = 200 }: SimulationOptions,
): Promise<SimulationResult> {
  const random = new Random(seed);
  const world = await createWorld(random.fork());
  const faults = new Faults(world, random.fork());
  const problems =
    (await runWithFaults(world, faults, random, steps)) ?? (await runUntilSettled(world, random, maxCalmSteps));
  const { credits, payouts, returns } = world.snapshot();
  return {
    problems,
    history: faults.history,
    credited: credits.length,
    paid: payouts.length,
    returned: returns.length,
  };
}

/** Resolves with the problems of the first step that has any. Otherwise it ends all faults. */
async function runWithFaults(world: BridgeWorld, faults: Faults, random: Random, steps: number) {
  for (let step = 1; step <= steps; step++) {
    if (random.chance(TRANSFER_CHANCE)) await world.deposit(random);
    if (random.chance(TRANSFER_CHANCE)) await world.withdraw(random);
    await faults.change(step);
    await world.step(random);
    const problems = checkSafety(world);
    if (problems.length > 0) return problems.map((problem) => `step ${step}: ${problem}`);
  }
  await faults.heal(steps, 1);
  return undefined;
}

async function runUntilSettled(world: BridgeWorld, random: Random, maxSteps: number): Promise<readonly string[]> {
  for (let step = 1; ; step++) {
    await world.step(random);
    const problems = checkSafety(world);
    if (problems.length > 0) return problems.map((problem) => `calm step ${step}: ${problem}`);
    if (step % CHECK_EVERY !== 0) continue;
    const open = await checkEnds(world);
    if (open.length === 0 || step >= maxSteps) return open;
  }
}

/** Begins and ends faults. Each run uses about half of the kinds, so that frequent ones don't hide the others. */
class Faults {
  readonly history: string[] = [];
  readonly #kinds: readonly (readonly [string, BridgeWorld["faults"][string]])[];
  readonly #random: Random;
  readonly #active = new Map<string, () => unknown>();

  constructor(world: BridgeWorld, random: Random) {
    this.#kinds = Object.entries(world.faults).filter(() => random.chance(0.5));
    this.#random = random;
  }

  async change(step: number): Promise<void> {
    await this.heal(step, HEAL_CHANCE);
    if (this.#kinds.length === 0 || !this.#random.chance(FAULT_CHANCE)) return;
    const [name, begin] = this.#random.pick(this.#kinds);
    if (this.#active.has(name)) return;
    this.history.push(`step ${step}: ${name}`);
    const end = await begin(this.#random);
    if (end) this.#active.set(name, end);
  }

  /** Ends each fault with this probability. */
  async heal(step: number, probability: number): Promise<void> {
    for (const [name, end] of this.#active) {
      if (!this.#random.chance(probability)) continue;
      this.history.push(`step ${step}: ${name} ends`);
      this.#active.delete(name);
      await end();
    }
  }
}
