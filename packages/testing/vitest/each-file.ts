/** Runs before each test file. */
import { testSeed } from "@coracle/testing";
import { configureGlobal } from "fast-check";

configureGlobal({ seed: testSeed });
// The previous file of this process may have set it.
process.exitCode = undefined;
