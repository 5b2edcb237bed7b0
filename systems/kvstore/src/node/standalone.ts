/** `kvstore server` without Kubernetes: one primary on this machine, with the same store, log and commands. */

import { type Logger, registerCapacityMetrics, runPod, serveHealth } from "@coracle/pod";
import { serveCompaction } from "./compaction.ts";
import { replicaPhase } from "./lifecycle.ts";
import { createLocalElection } from "./local-election.ts";
import { monitorData } from "./member-data.ts";
import { startReplica } from "./replica.ts";
import type { ServerSettings } from "./settings.ts";

/** The member's name. It is fixed because with the host's name, the data folder could not be used on another host. */
export const STANDALONE_ID = "standalone";

export async function runStandalone(settings: ServerSettings, logger: Logger): Promise<void> {
  const host = settings.host ?? "127.0.0.1";
  const election = createLocalElection(STANDALONE_ID);
  const options = {
    id: STANDALONE_ID,
    settings,
    host,
    arbiter: election,
    peers: undefined,
    logger,
    clientAddress: () => `${host}:${settings.port}`,
  };
  const replica = await startReplica(options);
  const health = await serveHealth({ host, port: settings.healthPort });
  registerCapacityMetrics(health.metrics, { prefix: "kvstore", dataDir: settings.dataDir });
  const monitor = monitorData(replica.guard, health, options);
  serveCompaction(health, replica, logger);
  await runPod({
    logger,
    health,
    drainMs: 0,
    phases: [
      { name: "health", stop: () => health.stop() },
      {
        name: "lead",
        start: () => election.start((record) => replica.log.candidacy(record)),
        stop: () => election.stop(),
      },
      replicaPhase(replica),
      { name: "scrubber", start: () => monitor.start(), stop: () => monitor.stop() },
    ],
  });
  logger.info("Starting as MASTER", {
    reason: "standalone",
    host,
    port: replica.server.port,
    ...(replica.sentinel && { sentinelPort: replica.sentinel.port }),
    dataDir: settings.dataDir,
  });
}
