import { testSeed } from "@coracle/testing";

/** Vitest's `globalSetup`. */
export function setup(): void {
  console.log(`Property checks use seed ${testSeed}. TEST_SEED=n chooses another.\n`);
}
