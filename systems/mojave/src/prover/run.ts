/** `mojave-prover`: runs a prover with its probes and metrics. */
import { addressOfKey, toHex } from "@coracle/evm";
import { runPod } from "@coracle/pod";
import { Counter, Gauge } from "prom-client";
import { haltOnDamagedKey, KeyGuard, monitorData } from "../integrity/monitor.ts";
import { readNetwork } from "../network/network.ts";
import { configuredKey } from "../options/private-key.ts";
import { readSecret } from "../options/token.ts";
import { serverContext } from "../server-context.ts";
import { readOrCreateKey, scrubKey } from "./key.ts";
import { openProver, type Prover } from "./open.ts";
import type { ProverSettings } from "./settings.ts";

/** Resolves once the prover serves. A signal ends the process. `notes` are logged as warnings. */
export async function runProver(settings: ProverSettings, notes: readonly string[]): Promise<void> {
  const { logger, host, startHealth } = serverContext(settings, notes);
  const { genesis, chainId } = await readNetwork(settings.network);
  const { datadir: dir } = settings;
  const givenKey = configuredKey(settings["prover.private_key"], process.env);
  const key =
    givenKey ?? (await readOrCreateKey(dir).catch((error) => haltOnDamagedKey(error, { logger, startHealth })));
  const health = await startHealth();
  const source = new KeyGuard(async () => (givenKey ? undefined : scrubKey(dir, key)));
  const monitor = monitorData({ source, health, logger });
  const registers = [health.metrics];
  const jobs = new Counter({
    name: "mojave_prover_jobs_total",
    help: "Batches that were executed, and those that could not be",
    labelNames: ["result"],
    registers,
  });
  const seconds = new Counter({
    name: "mojave_prover_seconds_total",
    help: "Time that executing batches took",
    registers,
  });
  let prover: Prover | undefined;
  new Gauge({
    name: "mojave_prover_pending_jobs",
    help: "Batches that are waiting or being executed",
    registers,
    collect() {
      this.set(prover?.queue.pending.length ?? 0);
    },
  });
  await runPod({
    logger,
    health,
    phases: [
      { name: "health", stop: () => health.stop() },
      { name: "scrubber", start: () => monitor.start(), stop: () => monitor.stop() },
      {
        name: "prover",
        start: async () => {
          prover = await openProver({
            host: settings["prover.host"] ?? host,
            port: settings["prover.port"],
            capacity: settings["prover.queueCapacity"],
            config: genesis.config,
            chainId,
            key,
            token: readSecret("PROVER_TOKEN"),
            settled: ({ id, number }, outcome, ms) => {
              const isDone = "batch" in outcome;
              jobs.inc({ result: isDone ? "proven" : "failed" });
              seconds.inc(ms / 1000);
              const fields = { batch: String(number), job: id, ms: Math.round(ms) };
              if (isDone) logger.info("a batch was executed and signed", fields);
              else logger.warn("a batch could not be executed", { ...fields, reason: outcome.reason });
            },
          });
          const { port } = prover;
          logger.info("takes batches", { host: prover.host, port, account: toHex(addressOfKey(key)) });
        },
        stop: () => prover?.stop(),
      },
    ],
  });
}
