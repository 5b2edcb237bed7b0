/**
 * Measures how long it takes to fetch 10,000 blocks over loopback by the Bitcoin protocol, in both directions between
 * our node and bcoin, and between our node and Bitcoin Core. The time runs from the moment when the two learn of each
 * other until the last block is connected. Only one block in ten has a payment, so the result shows the cost of blocks
 * and not of signatures.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@coracle/testing";
import { table } from "../parts/report.ts";
import { CoreNode, findCore, MISSING_CORE } from "./core.ts";
import { KINDS, makeChain } from "./fixture.ts";
import { mib, times } from "./measure.ts";
import { fillFolder, OurNode, until } from "./ours.ts";
import { cpuOfTree, findPeer, MISSING_PEER, Peer } from "./peer.ts";

const BLOCKS = 10_000;
const VERIFYING_THREADS = 2;

interface Synced {
  readonly name: string;
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly rssBytes: number;
}

type Node = Pick<OurNode, "rpc" | "height" | "pid" | "rssBytes" | "stop">;

/** Has a new node fetch all blocks from the port. */
async function fetchFrom(name: string, node: Node, port: number, height: number): Promise<Synced> {
  const cpuBefore = cpuOfTree(node.pid);
  const begun = performance.now();
  await node.rpc("addnode", `127.0.0.1:${port}`, "add");
  await until(async () => (await node.height()) === height, name);
  const seconds = (performance.now() - begun) / 1000;
  return { name, seconds, cpuSeconds: cpuOfTree(node.pid) - cpuBefore, rssBytes: node.rssBytes };
}

async function oursFrom(name: string, dir: string, port: number, height: number): Promise<Synced> {
  const node = await OurNode.start(dir, { VERIFICATION_THREADS: `${VERIFYING_THREADS}` });
  try {
    return await fetchFrom(name, node, port, height);
  } finally {
    await node.stop();
  }
}

async function withCore(dir: string, program: string, ours: OurNode, height: number): Promise<Synced[]> {
  const source = await CoreNode.start(program, join(dir, "core"));
  try {
    const fromOurs = await fetchFrom("Bitcoin Core from ours", source, ours.port, height);
    const oursFromCore = await oursFrom("ours from Bitcoin Core", join(dir, "ours-from-core"), source.port, height);
    const other = await CoreNode.start(program, join(dir, "core-from-core"));
    try {
      const name = "Bitcoin Core from Bitcoin Core";
      return [fromOurs, oursFromCore, await fetchFrom(name, other, source.port, height)];
    } finally {
      await other.stop();
    }
  } finally {
    await source.stop();
  }
}

async function peerFrom(name: string, folder: string, port: number, height: number): Promise<Synced> {
  const peer = new Peer(folder);
  try {
    await peer.ask({ kind: "open", threads: VERIFYING_THREADS, port: await freePort() });
    const cpuBefore = peer.cpuSeconds();
    const begun = performance.now();
    await peer.ask({ kind: "dial", port });
    let rssBytes = 0;
    await until(async () => {
      const answer = await peer.ask({ kind: "height" });
      rssBytes = answer.rssBytes;
      return answer.height === height;
    }, "bcoin in step");
    const seconds = (performance.now() - begun) / 1000;
    return { name, seconds, cpuSeconds: peer.cpuSeconds() - cpuBefore, rssBytes };
  } finally {
    await peer.stop();
  }
}

async function withPeer(dir: string, folder: string, blocks: readonly Buffer[], ours: OurNode): Promise<Synced[]> {
  const source = new Peer(folder);
  const port = await freePort();
  try {
    await source.ask({ kind: "open", threads: VERIFYING_THREADS, port });
    await source.ask({ kind: "add", blocks });
    return [
      await peerFrom("bcoin from ours", folder, ours.port, blocks.length),
      await oursFrom("ours from bcoin", join(dir, "from-bcoin"), port, blocks.length),
      await peerFrom("bcoin from bcoin", folder, port, blocks.length),
    ];
  } finally {
    await source.stop();
  }
}

export async function run(): Promise<string[]> {
  const { blocks } = makeChain({ blocks: BLOCKS - 433, payments: 1, every: 10, kinds: KINDS });
  const dir = mkdtempSync(join(tmpdir(), "bench-sync-"));
  const folder = findPeer();
  const core = findCore();
  try {
    await fillFolder(join(dir, "source"), blocks);
    const source = await OurNode.start(join(dir, "source"));
    try {
      const rows = [await oursFrom("ours from ours", join(dir, "from-ours"), source.port, blocks.length)];
      if (core !== undefined) rows.push(...(await withCore(dir, core, source, blocks.length)));
      if (folder !== undefined) rows.push(...(await withPeer(dir, folder, blocks, source)));
      const missing = [...(core === undefined ? [MISSING_CORE] : []), ...(folder === undefined ? [MISSING_PEER] : [])];
      return report(rows, blocks.length, missing);
    } finally {
      await source.stop();
    }
  } finally {
    rmSync(dir, { recursive: true });
  }
}

function report(all: readonly Synced[], count: number, missing: readonly string[]): string[] {
  const inStep = (name: string): Synced | undefined => all.find((each) => each.name === name);
  const rate = (other: Synced | undefined, seconds: number): string => (other ? times(other.seconds / seconds) : "–");
  const rows = all.map(({ name, seconds, cpuSeconds, rssBytes }) => [
    name,
    seconds.toFixed(1),
    Math.round(count / seconds),
    rate(inStep("Bitcoin Core from Bitcoin Core"), seconds),
    rate(inStep("bcoin from bcoin"), seconds),
    Math.round((cpuSeconds * 1e6) / count),
    mib(rssBytes),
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
    `${count} blocks over loopback. Ours writes to disk with all indexes. Bitcoin Core writes blocks to disk and keeps coins in memory, and bcoin keeps all in memory, both without indexes.`,
    table(head, rows),
    "Bound of ours: one write per block, handed to LevelDB's thread and waited for; sockets; what to fetch next is 3 % of the time.",
    ...missing,
  ];
}
