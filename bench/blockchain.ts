/**
 * Runs all benchmarks of blockchain and prints them on one page, in a quarter of an hour:
 *
 *     npm run bench -- blockchain [part …]
 *
 * Each part runs in a process of its own, so that memory and compiled code of one part do not affect another. If
 * possible, a part also measures its theoretical limit and a peer in the same rounds. The results are ratios, because
 * absolute rates depend as much on the machine.
 */

import { findPeer, MISSING_PEER } from "./blockchain/peer.ts";
import { cleanUpOnInterrupt, withCleanup } from "./harness/cleanup.ts";
import { forkProcess, nextMessage } from "./harness/processes.ts";
import { benchmark } from "./harness/report.ts";

/** The title of each part, by the name of its module. */
const PARTS: Readonly<Record<string, string>> = {
  validate: "Validation",
  scripts: "Scripts by kind of output",
  coins: "Coins",
  sync: "Sync of 10,000 blocks",
  transport: "Peers, plain and encrypted",
  rest: "REST",
  hash: "Mining",
  wallets: "Wallets",
  start: "Start and rest",
};

function runInChild(part: string): Promise<readonly string[]> {
  process.stderr.write(`${part} …\n`);
  const child = forkProcess(new URL(import.meta.url), [], { env: { ...process.env, BENCH_PART: part } });
  return nextMessage<string[]>(child).catch(() => {
    process.exitCode = 1;
    return ["**This part failed; see the terminal.**"];
  });
}

async function main(): Promise<string[]> {
  const wanted = process.argv.slice(2);
  const parts = wanted.length > 0 ? wanted : Object.keys(PARTS);
  const unknown = parts.filter((part) => !Object.hasOwn(PARTS, part));
  if (unknown.length > 0) throw new TypeError(`no such part: ${unknown}; there are ${Object.keys(PARTS).join(", ")}`);
  if (findPeer() === undefined) process.stderr.write(`${MISSING_PEER}\n`);
  const page: string[] = [];
  for (const part of parts) page.push(`## ${PARTS[part]}`, ...(await withCleanup(() => runInChild(part))));
  return page;
}

const part = process.env.BENCH_PART;
if (part === undefined) await benchmark(main);
else {
  process.on("disconnect", () => process.exit());
  cleanUpOnInterrupt();
  const { run } = await import(`./blockchain/${part}.js`);
  process.send?.(await withCleanup(run));
}
