/** Runs Ethereum's `GeneralStateTests` with only those trie nodes that an earlier execution has read. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { createMachine } from "../../src/execute/create-machine.ts";
import { loadFastCurves } from "../../src/precompiles/fast.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { applyChanges } from "../../src/state/changes.ts";
import { genesisChanges } from "../../src/state/genesis.ts";
import { readerOf } from "../../src/state/reader.ts";
import { openStateStore } from "../../src/state/store.ts";
import { EMPTY_ROOT } from "../../src/trie/node.ts";
import type { StateChanges } from "../../src/types.ts";
import { triesOf } from "../../src/witness/nodes.ts";
import { WitnessRecorder } from "../../src/witness/record.ts";
import { TrieStateReader } from "../../src/witness/walk.ts";
import { runStateCase, type StateCase } from "../execute/state-case.ts";
import { scheduleOf } from "../forks/networks.ts";

const folder = process.env.ETHEREUM_TESTS!;
const files = (readdirSync(folder, { recursive: true }) as string[]).filter((name) => name.endsWith(".json")).sort();
await loadFastCurves();
const interpreting = createMachine({ precompiles, translate: false });
const translating = createMachine({ precompiles, translate: { afterGas: 0n } });

/** A state that computes its root from its tries. */
function stateOn(tries, before, code) {
  const view = new TrieStateReader(tries);
  let root = before;
  return {
    ...readerOf(view),
    code,
    root: () => root,
    apply(changes: StateChanges) {
      ({ root } = applyChanges(view, before, changes));
    },
    // Only suites of older forks call this.
    touch: () => undefined,
  };
}

it.each(files)("%s", (file) => {
  for (const [name, test] of Object.entries(JSON.parse(readFileSync(join(folder, file), "utf8")) as never)) {
    const states = openStateStore();
    const root = states.commit(EMPTY_ROOT, genesisChanges((test as StateCase).pre as never), {
      number: 0n,
      hash: new Uint8Array(32),
    });
    const { code } = states.reader(root);
    for (const [fork, posts] of Object.entries((test as StateCase).post)) {
      if (!scheduleOf(fork)?.rules(1n, 1000n).isSpuriousDragon) continue;
      for (const [index, post] of posts.entries()) {
        const recorder = new WitnessRecorder(states.rows(root), Number.POSITIVE_INFINITY);
        const first = runStateCase(interpreting, test as StateCase, post, fork, stateOn(recorder, root, code));
        const alone = stateOn(triesOf(recorder.nodes, root), root, code);
        const second = runStateCase(translating, test as StateCase, post, fork, alone);
        const hashes = { name, fork, index, noted: first.hash, alone: second.hash };
        expect(hashes).toEqual({ name, fork, index, noted: post.hash, alone: post.hash });
      }
    }
  }
});
