import { test as anyTest } from "vitest";
import { isSingleAddress } from "../../src/ports.ts";

/** For tests that give parts of the network loopback addresses of their own. Skipped where there is only 127.0.0.1. */
export const test = anyTest.skipIf(await isSingleAddress());
