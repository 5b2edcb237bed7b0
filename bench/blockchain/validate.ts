/**
 * Measures how many blocks and transactions are validated per second. The same blocks are added one after another to
 * our chain and to bcoin's, and the bare library verifies their signatures. Rounds alternate, so that other load on the
 * machine affects all of them.
 *
 * Our chain writes to LevelDB on disk. bcoin keeps its chain in memory, since an installation without scripts has no
 * database. bcoin has as many worker processes as our chain has threads.
 */

import { availableParallelism } from "node:os";
import { openChain } from "../../systems/blockchain/dist/chain/open-chain.js";
import type { Chain } from "../../systems/blockchain/dist/chain/types.js";
import { regtest } from "../../systems/blockchain/dist/consensus/params.js";
import { consensusRules } from "../../systems/blockchain/dist/consensus/rules.js";
import { createVerifier, type Verifier } from "../../systems/blockchain/dist/consensus/verifier.js";
import { decodeBlock } from "../../systems/blockchain/dist/primitives/block.js";
import { defer, tempDir } from "../harness/cleanup.ts";
import { alternate, median, perOperation, ratios, timed } from "../harness/measure.ts";
import { fixed, percent, spread, table, times } from "../harness/report.ts";
import { BareThreads } from "./bare.ts";
import { KINDS, makeChain, type Spend } from "./fixture.ts";
import { findPeer, MISSING_PEER, Peer } from "./peer.ts";

const PAYMENTS = 400;
const BLOCKS_PER_ROUND = 4;
/** Rounds that do not count, because V8 is still compiling the code, separately in each thread. */
const WARM_UP = 5;
const ROUNDS = 7;

async function open(verifier: Verifier, indexes: boolean): Promise<Chain> {
  const chain = await openChain({
    dir: tempDir(),
    network: regtest,
    rules: consensusRules(regtest, verifier),
    indexes: { transactions: indexes, scripts: indexes },
  });
  defer(() => chain.close());
  return chain;
}

/** Adds blocks without waiting for each, as peers deliver them: one is decoded while another is being checked. */
async function add(chain: Chain, blocks: readonly Buffer[]): Promise<void> {
  const results: ReturnType<Chain["addBlock"]>[] = [];
  for (const bytes of blocks) {
    results.push(chain.addBlock(decodeBlock(bytes), { requested: true }));
    await new Promise((resolve) => setImmediate(resolve));
  }
  for (const result of await Promise.all(results)) {
    if (!result.ok) throw new TypeError(`a valid block was refused: ${result.reason}`);
  }
}

interface Contender {
  readonly name: string;
  run(blocks: readonly Buffer[], spends: readonly Spend[]): Promise<void>;
  prepare?(spends: readonly Spend[]): Promise<void>;
  cpu?(): number;
}

async function contenders(threads: number): Promise<Contender[]> {
  const verifier = createVerifier({ threads, cacheEntries: 0 });
  defer(() => verifier.close());
  const plain = await open(verifier, false);
  const indexed = await open(verifier, true);
  const bare = new BareThreads(threads);
  const all: Contender[] = [
    {
      name: "bare signature library, the limit",
      prepare: (spends) => bare.load(spends.map(({ signed }) => signed)),
      run: () => bare.verify(),
    },
    {
      name: "scripts alone",
      async run(_, spends) {
        if ((await verifier.verify(spends)) !== undefined) throw new TypeError("a valid script was refused");
      },
    },
    { name: "whole blocks, to disk", run: (blocks) => add(plain, blocks) },
    { name: "whole blocks, with indexes of transactions and addresses", run: (blocks) => add(indexed, blocks) },
  ];
  const folder = findPeer();
  if (folder === undefined) return all;
  const peer = new Peer(folder);
  await peer.ask({ kind: "open", threads });
  const run = async (blocks: readonly Buffer[]): Promise<void> => void (await peer.ask({ kind: "add", blocks }));
  return [...all, { name: `bcoin ${peer.version}, whole blocks, in memory`, run, cpu: peer.cpuSeconds }];
}

export async function run(): Promise<string[]> {
  const threads = availableParallelism();
  const line = makeChain({ blocks: (WARM_UP + ROUNDS) * BLOCKS_PER_ROUND, payments: PAYMENTS, kinds: KINDS });
  const first = line.blocks.length - (WARM_UP + ROUNDS) * BLOCKS_PER_ROUND;
  const all = await contenders(threads);
  for (const one of all) await one.run(line.blocks.slice(0, first), []);
  const timings = await alternate(all, { rounds: ROUNDS, warmUp: WARM_UP }, async (one, round) => {
    const from = first + round * BLOCKS_PER_ROUND;
    const blocks = line.blocks.slice(from, from + BLOCKS_PER_ROUND);
    const spends = line.spends.slice(from, from + BLOCKS_PER_ROUND).flat();
    await one.prepare?.(spends);
    return timed(() => one.run(blocks, spends), one.cpu);
  });
  const results = timings.map((each) => perOperation(each, BLOCKS_PER_ROUND * PAYMENTS));
  const [limit, peer] = [results[0]!, results[4]];
  const rows = results.map(({ rates, micros }, i) => [
    all[i]!.name,
    fixed(median(rates) / PAYMENTS, 1),
    spread(rates),
    percent(median(ratios(rates, limit.rates))),
    spread(micros),
    percent(median(ratios(limit.micros, micros))),
    peer ? times(median(ratios(rates, peer.rates))) : "–",
  ]);
  return [
    `Blocks of ${PAYMENTS} payments, one input and two outputs each, a third each ${KINDS.join(", ")}; ${threads} threads; median of ${ROUNDS} rounds of ${BLOCKS_PER_ROUND} blocks.`,
    table(
      [
        "what",
        "blocks/s",
        "payments/s",
        "of the limit",
        "µs of CPU per payment",
        "of the limit's CPU",
        "of bcoin's rate",
      ],
      rows,
    ),
    "Bound: of scripts, the signature library, three quarters of the threads' time; whole blocks add what one thread does for each payment: decoding, ids, coins, and the rows of the batch that LevelDB takes, four a payment and ten more with indexes.",
    ...(peer ? ["bcoin knows no taproot: a third of the signatures cost it nothing."] : [MISSING_PEER]),
  ];
}
