import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { createMachine } from "../src/execute/create-machine.ts";
import { loadFastCurves } from "../src/precompiles/fast.ts";
import { precompiles } from "../src/precompiles/precompiles.ts";
import { runStateCase, type StateCase } from "./execute/state-case.ts";
import { scheduleOf } from "./forks/networks.ts";

const folder = process.env.ETHEREUM_TESTS!;
const files = (readdirSync(folder, { recursive: true }) as string[]).filter((name) => name.endsWith(".json")).sort();
await loadFastCurves();
const machines = {
  interpreted: createMachine({ precompiles, translate: false }),
  translated: createMachine({ precompiles, translate: { afterGas: 0n } }),
};

describe.each(Object.entries(machines))("%s", (_, machine) => {
  it.each(files)("%s", (file) => {
    // A file must not pass because all its forks are unknown.
    expect.hasAssertions();
    const cases = Object.entries(JSON.parse(readFileSync(join(folder, file), "utf8")) as Record<string, StateCase>);
    for (const [name, test] of cases) {
      const posts = Object.entries(test.post).flatMap(([fork, posts]) =>
        posts.map((post, index) => ({ fork, post, index })),
      );
      for (const { fork, post, index } of posts) {
        if (!scheduleOf(fork)) continue;
        const { hash, logs, result } = runStateCase(machine, test, post, fork);
        const refused = "reason" in result;
        // Older suites do not say which transactions are refused, but the expected hashes show it.
        const hasEncoding = post.txbytes !== undefined;
        expect(
          { name, fork, index, hash, logs, refused },
          JSON.stringify(result, (_, value) => `${value}`),
        ).toEqual({
          ...{ name, fork, index, hash: post.hash, logs: post.logs },
          refused: hasEncoding ? post.expectException !== undefined : refused,
        });
      }
    }
  });
});
