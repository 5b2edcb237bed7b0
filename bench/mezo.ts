/**
 * Runs mezo's validators on this machine, each as a process. Measures what the idle chain costs, how long it takes
 * until a transfer is final, and how many transfers are possible per second.
 *
 *     npm run bench -- mezo [--validators 5] [--transfers 20000] [--samples 3] [--idle 13] [--rounds 3]
 *
 * The first chain has the same settings as `coracle up mezo`. There, the pause between blocks and the gas limit of a
 * block determine the rate. The second chain has neither limit, and shows what the processors can do.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { type DevelopmentAccount, decodeTransaction, fromHex, randomAccounts } from "../packages/evm/dist/index.js";
import { withCleanup } from "./harness/cleanup.ts";
import { pluck, timed } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { residentMb } from "./harness/processes.ts";
import { benchmark, spread, table } from "./harness/report.ts";
import { type ChainOptions, startValidators } from "./mezo/validators.js";
import { idlePercent, sendAll, signTransfer, signTransfers, timeToFinal } from "./parts/transfers.js";

const options = parseOptions({ validators: 5, transfers: 20_000, samples: 3, idle: 13, rounds: 3 });
const { validators, transfers, samples, idle, rounds } = options;
const PAYERS = 20;
/** After the first block, the processes still load and compile code for some seconds. */
const SETTLE_MS = 15_000;
const CHAIN_ID = 31_611n;

interface Workload extends Pick<ChainOptions, "blockGas" | "pause"> {
  readonly rounds: number;
  readonly transfers: number;
}

/** This chain takes about 150 transfers a second, so it gets fewer. */
const DEFAULT_CHAIN: Workload = { rounds, transfers: Math.ceil(transfers / 5) };
/** Its first round is shown separately, because V8 compiles the code for transfers during it. */
const UNBOUNDED_CHAIN: Workload = { rounds: 1 + rounds, transfers, blockGas: 500_000_000, pause: 0 };

/** Runs all rounds on one chain, each with its own accounts. */
async function measure({ rounds, transfers, ...limits }: Workload) {
  const accounts = Array.from({ length: rounds }, () => randomAccounts(1 + PAYERS));
  const { urls, pids } = await startValidators({ validators, payers: accounts.flat(), ...limits });
  await sleep(SETTLE_MS);
  const results = [];
  for (const [single, ...payers] of accounts) {
    // Without a pause, a chain makes empty blocks as fast as it can, and is never idle.
    const idleCpu = limits.pause === 0 ? [] : [await idlePercent(pids, idle)];
    const finalMs = await timesToFinal(urls, single as DevelopmentAccount);
    const load = await sendAll(urls, pids, signTransfers(payers, transfers, CHAIN_ID));
    results.push({ idleCpu, finalMs, ...load, maxMb: Math.max(...pids.map(residentMb)) });
  }
  return results;
}

async function timesToFinal(urls: readonly string[], payer: DevelopmentAccount): Promise<number[]> {
  const times: number[] = [];
  for (let nonce = 0; nonce < samples; nonce++) {
    // Send at a random moment between two blocks, as people do.
    await sleep(Math.random() * 1000);
    times.push(await timeToFinal(urls[nonce % validators] as string, signTransfer(payer, nonce, CHAIN_ID)));
  }
  return times;
}

/** The CPU microseconds for recovering one sender. No validator may take another's word for it. */
async function recoveryMicros(): Promise<number> {
  const raws = signTransfers(randomAccounts(1), 5000, CHAIN_ID).flat();
  const recover = () => raws.map(({ raw }) => decodeTransaction(fromHex(raw)).sender);
  recover();
  return ((await timed(recover)).cpuSeconds * 1e6) / raws.length;
}

function rowOf(name: string, results: Awaited<ReturnType<typeof measure>>): string[] {
  const idleCpu = pluck(results, "idleCpu").flat();
  return [
    name,
    idleCpu.length > 0 ? spread(idleCpu, 1) : "",
    spread(pluck(results, "finalMs").flat()),
    spread(pluck(results, "perSecond")),
    spread(pluck(results, "micros")),
    spread(pluck(results, "maxMb")),
  ];
}

await benchmark(async () => {
  const limitMicros = validators * (await recoveryMicros());
  const byDefault = await withCleanup(() => measure(DEFAULT_CHAIN));
  const unbounded = await withCleanup(() => measure(UNBOUNDED_CHAIN));
  const rows = [
    rowOf("as it comes", byDefault),
    rowOf("without bounds, first round", unbounded.slice(0, 1)),
    rowOf("without bounds, later rounds", unbounded.slice(1)),
  ];
  return [
    `${validators} validators, one process each, and the client, all on this machine. The chain as it comes gets ${rounds} rounds of ${DEFAULT_CHAIN.transfers} transfers. The one without a pause and with 500 million gas in a block gets 1 + ${rounds} rounds of ${transfers}. No Ethereum sidecar answers. CPU time is that of all validators together; 100 % is one core.`,
    table(["", "idle, %", "sent to final, ms", "transfers/s", "CPU µs each", "largest process, MB"], rows),
    `The limit is ${Math.round(limitMicros)} µs of CPU time for a transfer: each validator must decode it and recover its sender.`,
  ];
});
