/** Every random test is the same in each run, unless it is given other seeds. */

/** The seed of all property checks. `TEST_SEED=n` chooses another. */
export const testSeed = Number(process.env.TEST_SEED ?? 1);

/** The quick run simulates this share of the seeds. */
const QUICK_SHARE = 1 / 5;

/** How many seeds a simulation runs: `all` of them in the long run, the first fifth in the quick one, or `SIM_SEEDS`. */
export const seedCount = (all: number): number =>
  Number(process.env.SIM_SEEDS ?? Math.ceil(process.env.ALL_SEEDS ? all : all * QUICK_SHARE));
