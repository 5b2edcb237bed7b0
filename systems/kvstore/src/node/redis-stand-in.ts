/** `kvstore redis-server`: a single server that takes Redis' arguments. The embedded cluster runs it for the image `redis`. */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { resolve } from "node:path";
import { createLogger, loadConfig } from "@coracle/pod";
import { parseRedisArguments, refusal } from "./redis-arguments.ts";
import { SETTINGS } from "./settings.ts";
import { runStandalone } from "./standalone.ts";

/** Redis would load these, so a start without them would look like a loss of data. */
const REDIS_FILES = ["dump.rdb", "appendonly.aof", "appendonlydir"];

/** Resolves once the server is running. A signal ends the process. */
export async function runRedisStandIn(argv: readonly string[]): Promise<void> {
  const { flags, password, dir, isPersistent } = parseRedisArguments(argv);
  const found = REDIS_FILES.map((name) => resolve(dir, name)).find((path) => existsSync(path));
  if (found) throw refusal(`it does not load ${found}`);
  // Two folders, so that a start without persistence never deletes what a start with it has stored.
  const dataDir = resolve(dir, isPersistent ? "kvstore" : "kvstore-unsaved");
  // The container's variables are meant for Redis, so none of them is a setting here.
  const env = { DATA_DIR: dataDir, HEALTH_PORT: "0", KVSTORE_PASSWORD: password };
  const settings = loadConfig(SETTINGS, { argv: flags, env });
  if (settings.port === 0) throw refusal("it can't honour port 0");
  if (!isPersistent) await rm(dataDir, { recursive: true, force: true });
  const logger = createLogger();
  logger.info("This is kvstore, which stands in for redis-server", { isPersistent });
  await runStandalone(settings, logger);
}
