/**
 * Imports the published chain of ethereum/execution-apis, from the folder `ethereum-rpc` of the one that ETHEREUM_TESTS
 * names.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { decodeBlock } from "../../src/block/block.ts";
import { hashHeader } from "../../src/block/header.ts";
import { processBlock } from "../../src/block/process.ts";
import { toHex } from "../../src/bytes/hex.ts";
import { genesisBlock } from "../../src/chain/genesis.ts";
import { createMachine } from "../../src/execute/create-machine.ts";
import { ForkSchedule } from "../../src/forks/schedule.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { splitRlp } from "../../src/rlp/decode.ts";
import { genesisChanges } from "../../src/state/genesis.ts";
import { openStateStore } from "../../src/state/store.ts";
import { EMPTY_ROOT } from "../../src/trie/node.ts";

const folder = join(process.env.ETHEREUM_TESTS ?? "", "ethereum-rpc");

it.runIf(existsSync(folder))("every root matches in a chain that goes through all forks", () => {
  const genesis = JSON.parse(readFileSync(join(folder, "genesis.json"), "utf8"));
  const forks = ForkSchedule.from(genesis.config);
  const machine = createMachine({ precompiles });
  const states = openStateStore();
  const blocks = new Map();
  const hashes = [];
  const add = (block, state) => {
    const hash = hashHeader(block.header);
    states.keep(state, { number: block.header.number, hash });
    hashes.push(hash);
    blocks.set(toHex(hash), block);
    return block.header;
  };
  const first = states.draft(EMPTY_ROOT, genesisChanges(genesis.alloc));
  let parent = add(genesisBlock(genesis, first.root), first);
  for (const encoded of splitRlp(readFileSync(join(folder, "chain.rlp")))) {
    const block = decodeBlock(encoded);
    const root = parent.stateRoot;
    const context = {
      machine,
      forks,
      state: states.reader(root),
      hashAt: (number) => hashes[Number(number)],
      blockOf: (hash) => blocks.get(toHex(hash)),
      draft: (changes) => states.draft(root, changes),
    };
    parent = add(block, processBlock(context, parent, block).state);
  }
  expect(parent.number).toBe(54n);
});
