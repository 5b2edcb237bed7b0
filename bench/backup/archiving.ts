/** SET's rate with and without an agent, and how far the archive is behind meanwhile. */
import { setTimeout as sleep } from "node:timers/promises";
import { generateKeyFile, parseRecipients } from "@coracle/backup/archive";
import { withCleanup } from "../harness/cleanup.ts";
import { alternate, median, pluck, ratios } from "../harness/measure.ts";
import { cpuSeconds } from "../harness/processes.ts";
import { fixed, spread, table } from "../harness/report.ts";
import { startKvstore } from "../kvstore/systems.ts";
import { type Bucket, newArchive, setRandomKeys, startAgent } from "./agent.ts";

/** No divisor of the agent's interval, so that the samples fall all over it. */
const SAMPLE_MS = 370;
const WRITE_BEHIND_MS = 1500;

export async function archivingSection(bucket: Bucket, options: { rounds: number; writes: number }): Promise<string[]> {
  const { port, pids } = await startKvstore("sync");
  const recipients = await parseRecipients(await generateKeyFile(), "a new key");
  const contenders = [
    { name: "none", env: undefined },
    { name: "plain", env: {} },
    { name: "encrypted", env: { BACKUP_RECIPIENTS: recipients.join() } },
  ] as const;
  const results = await alternate(contenders, options, ({ env }) =>
    withCleanup(async () => {
      await sleep(WRITE_BEHIND_MS);
      const agent = env && (await startAgent({ ...newArchive(bucket), ...env }, port));
      const readCpu = () => [pids.slice(0, 1), agent ? [agent.pid] : [], [bucket.pid]].map(cpuSeconds);
      const before = readCpu();
      const lags: Promise<number>[] = [];
      const sample = () => agent && lags.push(agent.restorableAtMs().then((atMs) => (Date.now() - atMs) / 1000));
      const timer = setInterval(sample, SAMPLE_MS);
      const result = await setRandomKeys(port, options.writes).finally(() => clearInterval(timer));
      const micros = readCpu().map((now, i) => (1e6 * (now - before[i]!)) / options.writes);
      return { ...result, micros, lags: await Promise.all(lags) };
    }),
  );
  const rows = results.map((rounds, i) => [
    contenders[i]!.name,
    spread(pluck(rounds, "perSecond")),
    i === 0 ? "1" : spread(ratios(pluck(rounds, "perSecond"), pluck(results[0], "perSecond")), 2),
    fixed(median(pluck(rounds, "p99Ms")), 2),
    ...[0, 1, 2].map((column) => fixed(median(rounds.map(({ micros }) => micros[column]!)), 1)),
    i === 0 ? "" : spread(pluck(rounds, "lags").flat(), 1),
  ]);
  return [
    "## Archiving",
    "SET by 50 clients. CPU is in microseconds for one write. The RPO is the age of the newest restorable moment, in all samples.",
    table(["archive", "per second", "to none", "p99 ms", "primary's CPU", "agent's CPU", "S3's CPU", "RPO s"], rows),
  ];
}
