/**
 * Runs mezo's validators on this machine, each as a process. Measures what the idle chain costs, how long it takes
 * until a transfer is final, and how many transfers are possible per second. Run: npm run bench -- mezo
 *
 *     npm run bench -- mezo [--validators 5] [--transfers 20000] [--samples 10] [--idle 20] [--rounds 3]
 *
 * The first chain has the same settings as `coracle up mezo`. There, the pause between blocks and the gas limit of a
 * block determine the rate. The second chain has neither limit, and shows what the processors can do.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { randomAccounts } from "../packages/evm/dist/index.js";
import { withCleanup } from "./harness/cleanup.ts";
import { alternate, pluck } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { residentMb } from "./harness/processes.ts";
import { benchmark, spread, table } from "./harness/report.ts";
import { startValidators } from "./mezo/validators.js";
import { idlePercent, sendAll, signTransfer, signTransfers, timeToFinal } from "./parts/transfers.js";

const options = parseOptions({ validators: 5, transfers: 20_000, samples: 10, idle: 20, rounds: 3 });
const { validators, transfers, samples, idle, rounds } = options;
const PAYERS = 20;
const SETTLE_MS = 30_000;
const CHAIN_ID = 31_611n;

const CHAINS = [{ name: "as it comes" }, { name: "without bounds", blockGas: 500_000_000, pause: 0 }];

async function measure(limits: (typeof CHAINS)[number]) {
  const [single, ...payers] = randomAccounts(PAYERS + 1);
  if (!single) throw new RangeError("no account");
  const signed = signTransfers(payers, transfers, CHAIN_ID);
  const { urls, pids } = await startValidators({ validators, payers: [single, ...payers], ...limits });
  // For the first half minute, the processes compile what they run. An idle chain does not.
  await sleep(SETTLE_MS);
  const idleCpu = await idlePercent(pids, idle);
  const finalMs: number[] = [];
  for (let nonce = 0; nonce < samples; nonce++) {
    // Send at a random moment between two blocks, as people do.
    await sleep(Math.random() * 1000);
    finalMs.push(await timeToFinal(urls[nonce % validators] as string, signTransfer(single, nonce, CHAIN_ID)));
  }
  return { idleCpu, finalMs, ...(await sendAll(urls, pids, signed)), maxMb: Math.max(...pids.map(residentMb)) };
}

await benchmark(async () => {
  const results = await alternate(CHAINS, { rounds, warmUp: 0 }, (chain) => withCleanup(() => measure(chain)));
  const rows = results.map((runs, i) => [
    CHAINS[i]!.name,
    spread(pluck(runs, "idleCpu"), 1),
    spread(pluck(runs, "finalMs").flat()),
    spread(pluck(runs, "perSecond")),
    spread(pluck(runs, "micros")),
    spread(pluck(runs, "maxMb")),
  ]);
  return [
    `${validators} validators, one process each, and the client that sends ${transfers} transfers, all on this machine. Each of ${rounds} rounds has a new chain. CPU time is that of all validators together; 100 % is one core.`,
    table(["", "idle, %", "sent to final, ms", "transfers/s", "CPU µs each", "largest process, MB"], rows),
  ];
});
