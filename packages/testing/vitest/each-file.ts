/** Runs before each test file. */
import { testSeed } from "@coracle/testing";
import { configureGlobal } from "fast-check";
// A module of its own, so that a process that runs many files adds the testers once.
import "./equality.ts";

configureGlobal({ seed: testSeed });
// The previous file of this process may have set it.
process.exitCode = undefined;
