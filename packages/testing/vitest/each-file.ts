/** Runs before each test file. */
import { tmpdir } from "node:os";
import { memoryTmpdir, testSeed } from "@coracle/testing";
import { configureGlobal } from "fast-check";
import { expect, vi } from "vitest";
// A module of its own, so that a process that runs many files adds the testers once.
import "./equality.ts";

/** A pod has a `/dev/shm` of its own, which would hide the cluster's files. */
const RUNS_PODS = /\/packages\/(?:cli|cluster)\/test\//;

configureGlobal({ seed: testSeed });
if (process.env.PREFERS_MEMORY) {
  process.env.DISK_TMPDIR ??= tmpdir();
  process.env.TMPDIR = RUNS_PODS.test(expect.getState().testPath ?? "") ? process.env.DISK_TMPDIR : memoryTmpdir();
}
// The previous file of this process may have changed them.
process.exitCode = undefined;
vi.useRealTimers();
