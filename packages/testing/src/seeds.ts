/** Seeds for randomized tests. They are fixed unless others are given, so that every run is the same. */

/** The seed of all property checks. `TEST_SEED=n` chooses another. */
export const testSeed = Number(process.env.TEST_SEED ?? 1);

/** Whether this is `npm test`, in which simulations run few seeds and leave out what only tests the simulator. */
export const isQuickRun = Boolean(process.env.QUICK_RUN);

const QUICK_SHARE = 1 / 20;

/** How many seeds a simulation runs: `all`, the first twentieth of them in the quick run, or `SIM_SEEDS`. */
export const seedCount = (all: number): number =>
  Number(process.env.SIM_SEEDS ?? Math.ceil(isQuickRun ? all * QUICK_SHARE : all));
