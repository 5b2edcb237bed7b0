/**
 * Measures how long it takes to fetch 10,000 blocks over loopback by the Bitcoin protocol, in both directions between
 * our node and bcoin, and between our node and Bitcoin Core. The time runs from the moment when the two learn of each
 * other until the last block is connected. Only one block in ten has a payment, so the result shows the cost of blocks
 * and not of signatures.
 */

import { freePort } from "@coracle/testing";
import { tempDir, withCleanup } from "../harness/cleanup.ts";
import { alternate, median, perOperation, pluck, ratios, type Timing, timed } from "../harness/measure.ts";
import { cpuSeconds, memoryBytes } from "../harness/processes.ts";
import { fixed, mib, spread, table, times } from "../harness/report.ts";
import { findCore, MISSING_CORE, startCore } from "./core.ts";
import { KINDS, makeChain } from "./fixture.ts";
import { type BitcoinNode, fillFolder, startOurNode, until } from "./ours.ts";
import { findPeer, MISSING_PEER, Peer } from "./peer.ts";

const BLOCKS = 10_000;
const VERIFYING_THREADS = 2;
const ROUNDS = 3;

/** Starts a new node, and has it fetch blocks from the port until it has reached the height. */
type Sync = (port: number, height: number) => Promise<Timing & { readonly rssBytes: number }>;

async function syncNode(node: BitcoinNode, port: number, height: number): ReturnType<Sync> {
  const fetchAll = async (): Promise<void> => {
    await node.rpc("addnode", `127.0.0.1:${port}`, "add");
    await until(async () => (await node.height()) === height, "the last block");
  };
  return { ...(await timed(fetchAll, () => cpuSeconds([node.pid]))), rssBytes: memoryBytes(node.pid) };
}

const syncOurs: Sync = async (port, height) =>
  syncNode(await startOurNode(tempDir(), { VERIFICATION_THREADS: `${VERIFYING_THREADS}` }), port, height);

async function startBcoin(folder: string) {
  const [peer, port] = [new Peer(folder), await freePort()];
  await peer.ask({ kind: "open", threads: VERIFYING_THREADS, port });
  return { peer, port };
}

async function syncBcoin(folder: string, port: number, height: number): ReturnType<Sync> {
  const { peer } = await startBcoin(folder);
  const timing = await timed(async () => {
    await peer.ask({ kind: "dial", port });
    await until(async () => (await peer.ask({ kind: "height" })).height === height, "bcoin's last block");
  }, peer.cpuSeconds);
  return { ...timing, rssBytes: (await peer.ask({ kind: "height" })).rssBytes };
}

export async function run(): Promise<string[]> {
  const { blocks } = makeChain({ blocks: BLOCKS - 433, payments: 1, every: 10, kinds: KINDS });
  const count = blocks.length;
  const [dir, bcoin, core] = [tempDir(), findPeer(), findCore()];
  await fillFolder(dir, blocks);
  const ours = await startOurNode(dir);
  const pairs = [{ name: "ours from ours", sync: syncOurs, source: ours.port }];
  const addPeer = (peer: string, sync: Sync, source: number) =>
    pairs.push(
      { name: `${peer} from ours`, sync, source: ours.port },
      { name: `ours from ${peer}`, sync: syncOurs, source },
      { name: `${peer} from ${peer}`, sync, source },
    );
  if (core !== undefined) {
    const source = await startCore(core);
    await syncNode(source, ours.port, count);
    addPeer("Bitcoin Core", async (port, height) => syncNode(await startCore(core), port, height), source.port);
  }
  if (bcoin !== undefined) {
    const source = await startBcoin(bcoin);
    await source.peer.ask({ kind: "add", blocks });
    addPeer("bcoin", (port, height) => syncBcoin(bcoin, port, height), source.port);
  }
  const results = await alternate(pairs, { rounds: ROUNDS, warmUp: 0 }, ({ sync, source }) =>
    withCleanup(() => sync(source, count)),
  );
  const against = (peer: string, runs: readonly Timing[]): string => {
    const theirs = results[pairs.findIndex(({ name }) => name === `${peer} from ${peer}`)];
    return theirs ? times(median(ratios(pluck(theirs, "seconds"), pluck(runs, "seconds")))) : "–";
  };
  const rows = results.map((runs, i) => [
    pairs[i]!.name,
    spread(pluck(runs, "seconds"), 1),
    fixed(median(perOperation(runs, count).rates)),
    against("Bitcoin Core", runs),
    against("bcoin", runs),
    spread(perOperation(runs, count).micros),
    mib(median(pluck(runs, "rssBytes"))),
  ]);
  const head = [
    "who",
    "seconds",
    "blocks/s",
    "of Core from Core",
    "of bcoin from bcoin",
    "µs of CPU per block",
    "memory at the end",
  ];
  return [
    `${count} blocks over loopback, ${ROUNDS} rounds. Ours writes to disk with all indexes. Bitcoin Core writes blocks to disk and keeps coins in memory, and bcoin keeps all in memory, both without indexes.`,
    table(head, rows),
    "Bound of ours: V8's compiler takes a quarter of so short a sync, and no other part has a tenth. Less inlining saves 5 %, and larger slabs for buffers nothing.",
    ...(core === undefined ? [MISSING_CORE] : []),
    ...(bcoin === undefined ? [MISSING_PEER] : []),
  ];
}
