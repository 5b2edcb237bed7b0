/** Mutants that were written without reading the drill or its reports. mutants.ts explains the format. */
import type { Mutant } from "./mutants.ts";

export const UNSEEN_MUTANTS: readonly Mutant[] = [];
