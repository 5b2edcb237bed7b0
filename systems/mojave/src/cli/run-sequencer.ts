/** `mojave-sequencer`: runs a sequencer with all its interfaces. */

import { existsSync } from "node:fs";
import { pause } from "@coracle/base/async";
import { Quarantine } from "@coracle/base/integrity";
import { successorsWhenStopping } from "@coracle/lease-log";
import { type HealthServer, runPod, serviceLagMs } from "@coracle/pod";
import { bitcoinAddress, hasCredentials } from "../bitcoin/access.ts";
import { connectBitcoin } from "../bitcoin/client.ts";
import { registerBridgeMetrics } from "../bridge/status/metrics.ts";
import { bridgeStatus } from "../bridge/status/status.ts";
import { NO_CONTRACT } from "../bridge/withdrawals/preconditions.ts";
import { MojaveError } from "../errors.ts";
import { chainDirIn } from "../integrity/stores.ts";
import { BlockTimer } from "../leader/block-timer.ts";
import { hasWithdrawals, readNetwork, reportMisreading } from "../network/network.ts";
import { askKnownRules } from "../operator/known-rules.ts";
import { serveOperator } from "../operator/serve.ts";
import { statusOf } from "../operator/status.ts";
import { configuredKey } from "../options/private-key.ts";
import { liveness, readiness, whyHeld } from "../sequencer/health.ts";
import { followLeadership } from "../sequencer/leadership.ts";
import { openMember } from "../sequencer/member.ts";
import { registerMetrics } from "../sequencer/metrics.ts";
import { logDirIn, type Sequencer } from "../sequencer/open.ts";
import { type Servers, serversOf } from "../sequencer/servers.ts";
import { MIN_REAL_TIME_BLOCK_MS, type SequencerSettings } from "../sequencer/settings.ts";
import { leaderTasks } from "../sequencer/tasks.ts";
import { watchLog } from "../sequencer/watch-log.ts";
import { GRACE_MS, serverContext } from "../server-context.ts";
import { registerSettlementMetrics } from "../settlement/metrics.ts";
import { notifyStarted } from "./background.ts";

const TOO_FAST = `Only a rollup with test coins may have a --block_time below ${MIN_REAL_TIME_BLOCK_MS}: its time would run ahead of the clock for good.`;

/** Resolves once the sequencer serves. A signal ends the process. `notes` are logged as warnings. */
export async function runSequencer(settings: SequencerSettings, notes: readonly string[]): Promise<void> {
  const { inKubernetes, logger, host, startHealth } = serverContext(settings, notes);
  const lagMs = serviceLagMs();
  const key = configuredKey(settings.private_key, process.env);
  const network = await readNetwork(settings.network);
  if (settings.block_time < MIN_REAL_TIME_BLOCK_MS && network.testCoins === 0n)
    throw new MojaveError("config", TOO_FAST);
  const hasLog = existsSync(logDirIn(settings.datadir));
  // A repair sets the log and the chain aside.
  const hasBegun =
    hasLog || existsSync(chainDirIn(settings.datadir)) || (await Quarantine.open(settings.datadir)).phase;
  reportMisreading(network, logger, { isNew: !hasBegun });
  // In a cluster, an empty disk may belong to an existing rollup, so there the leader's bridge makes this check.
  const isNew = !inKubernetes && !hasLog;
  if (isNew && bitcoinAddress(settings) && !hasWithdrawals(network)) throw new MojaveError("config", NO_CONTRACT);
  const health = await startHealth();
  health.hold("starting");
  const metrics = registerMetrics(health.metrics);
  let restartReason: string | undefined;
  const restart = (reason: string) => {
    restartReason = reason;
  };
  const mayBeOnBitcoin = hasCredentials(settings) && (key !== undefined || settings.custody !== undefined);
  const member = await openMember({
    ...{ settings, network, host, health, restart, mayBeOnBitcoin, logger },
    metrics: metrics.log,
  });
  const { sequencer } = member;

  const tasks = leaderTasks({ ...member, settings, network, logger });
  const watchdog = { election: member.election, blockMs: settings.block_time };
  const { testCoins } = network;
  const leadership = followLeadership({ sequencer, tasks, watchdog, configuredKey: key, testCoins, logger });
  const failures = () => leadership.failures;
  const blockTimer = new BlockTimer(sequencer.node.chain);
  // However fast the blocks are, a short wait for the disk does not make one late.
  const blockMs = Math.max(settings.block_time, MIN_REAL_TIME_BLOCK_MS);
  const sources = { sequencer, failures, sinceBlockMs: () => blockTimer.sinceMs, blockMs };
  const status = () => statusOf(sources);
  metrics.observe({ ...sequencer, blockTimer });
  registerReports(health, sequencer, status, settings.datadir);

  const servers = serversOf({ sequencer, settings, network, host, isOpen: inKubernetes, logger });
  const address = bitcoinAddress(settings);
  const bitcoin = address && connectBitcoin(address);
  const knownRules = () => askKnownRules(member.addresses(), settings);
  const operator = await serveOperator(settings.datadir, { sequencer, status, knownRules, bitcoin });
  await runPod({
    logger,
    health,
    drainMs: 0,
    graceMs: GRACE_MS,
    phases: [
      { name: "health", stop: () => health.stop() },
      ...member.phases,
      { name: "tasks", stop: () => leadership.stop() },
      { name: "operator", stop: () => operator.stop() },
      { name: "interfaces", stop: () => servers.stop() },
      // The log must stop before everything above it, so that another sequencer already leads while this one still
      // serves. The interfaces come last, since starting them takes longer than a block may wait.
      { name: "log", stop: () => sequencer.log.stop() },
      { name: "serving", start: () => servers.start() },
      {
        name: "data",
        start: (pod) => pod.supervise("log", (signal) => watchLog(sequencer, servers, () => restartReason, signal)),
        stop: () => member.monitor.stop(),
      },
      { name: "drain", stop: (signal) => drain(sequencer, servers, restartReason ? 0 : lagMs, signal) },
      ...member.lastPhases,
    ],
  });
  notifyStarted();
}

/** Serves as a standby until the Service has dropped this pod. It hands over first, in case it is killed meanwhile. */
async function drain({ log }: Sequencer, servers: Servers, lagMs: number, signal: AbortSignal): Promise<void> {
  // Without another sequencer, clients have nowhere to go.
  if (lagMs === 0 || log.status().inSync.length < 2) return;
  servers.drain();
  const [successor] = successorsWhenStopping(log.status());
  // The log tries again when it stops.
  if (successor) await log.switchover(successor).catch(() => undefined);
  await pause(lagMs, signal);
}

function registerReports(health: HealthServer, sequencer: Sequencer, status: () => object, dir: string): void {
  registerSettlementMetrics(health.metrics, sequencer.records);
  registerBridgeMetrics(health.metrics, () => bridgeStatus(sequencer.records, sequencer.node.chain));
  health.ready("role", readiness(sequencer));
  health.ready("bitcoin", () => whyHeld(sequencer));
  health.live("disk", liveness(dir));
  health.serveJson("/status", status);
  // Mojave's own programs have their status at this path.
  health.serveJson("/health", status);
}
