/** The startup that sequencer, node, prover and signer share: logger, listen address and health server. */
import {
  type ConfigOf,
  createLogger,
  listenHost,
  podIdentity,
  registerCapacityMetrics,
  serveHealth,
} from "@coracle/pod";
import type { HEALTH_OPTIONS, LOG_LEVEL } from "./options/common.ts";

/** Kubernetes gives pods 60 s to stop. */
export const GRACE_MS = 50_000;

/** `notes` are logged as warnings. `host` is the address to listen on, unless a setting names another. */
export function serverContext(
  settings: ConfigOf<typeof HEALTH_OPTIONS & typeof LOG_LEVEL> & { readonly datadir: string },
  notes: readonly string[] = [],
) {
  const { name, inKubernetes } = podIdentity();
  // Passed as LOG_LEVEL, the level is case-insensitive, and an unknown one counts as info.
  const logger = createLogger({ env: { LOG_LEVEL: settings["log.level"] }, fields: inKubernetes ? { pod: name } : {} });
  for (const note of notes) logger.warn(note);
  const host = inKubernetes ? listenHost() : "127.0.0.1";
  const startHealth = async () => {
    const health = await serveHealth({ host: settings["health.addr"] ?? host, port: settings["health.port"] });
    registerCapacityMetrics(health.metrics, { prefix: "mojave", dataDir: settings.datadir });
    return health;
  };
  return { name, inKubernetes, logger, host, startHealth };
}
