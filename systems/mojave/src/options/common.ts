/** The options that several of mojave's programs have. */
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { setting } from "@coracle/pod";
import { InvalidArgumentError } from "commander";
import { ADDRESS, ignored, PORT } from "./table.ts";

export const NETWORK = {
  network: setting.string({
    placeholder: "<name|file>",
    env: "ETHREX_NETWORK",
    help: "testnet, chain:ID for a rollup without test coins (both may end in :osaka), or the path of a genesis file",
    default: "testnet",
  }),
};

export const HEALTH_OPTIONS = {
  "health.addr": setting.custom({
    ...ADDRESS,
    env: "HEALTH_ADDR",
    help: "address of probes and metrics (default: 127.0.0.1; in Kubernetes, all)",
  }),
  "health.port": setting.integer({ ...PORT, env: "HEALTH_PORT", help: "port of probes and metrics", default: 9595 }),
};

export const LOG_LEVEL = {
  "log.level": setting.string({
    placeholder: "<level>",
    env: "LOG_LEVEL",
    help: "debug, info, warn or error",
    default: "info",
  }),
};

export const NO_DAEMON = {
  daemon: setting.boolean({ help: "stay in the foreground (always the case in Kubernetes)", default: true }),
};

/** Mojave's own node and sequencer have these. They are accepted, with a warning. */
export const IGNORED_OPTIONS = {
  metrics: ignored("metrics are always on the health port"),
  "metrics.addr": ignored("metrics are on the health port", "<address>"),
  "metrics.port": { ...ignored("metrics are on the health port", "<port>"), env: "ETHREX_METRICS_PORT" },
  sponsorableAddresses: ignored("nobody else pays for a transaction", "<file>"),
  force: ignored("data is never removed at a start; empty the folder yourself"),
};

/** The volume in the manifests. Commands typed in the pod use it too. */
const VOLUME = "/data/mojave";

/** The default data folder: on the pod's volume if there is one, otherwise in `~/.mojave`. */
export const defaultDir = (component: string): string =>
  join(existsSync(VOLUME) ? VOLUME : join(homedir(), ".mojave"), component);

/** A new node executes a chain shorter than this instead of copying it, and so needs all its blocks. */
const MIN_BLOCKS = 10_000;

export const MIN_RETAIN_BLOCKS = {
  minRetainBlocks: setting.custom({
    placeholder: "<count>",
    env: "MIN_RETAIN_BLOCKS",
    help: `how many of the newest blocks to keep, at least ${MIN_BLOCKS}; 0 keeps all`,
    default: 0,
    parse: parseCount,
  }),
};

function parseCount(text: string): number {
  const count = text.trim() === "" ? Number.NaN : Number(text);
  if (count === 0 || (count >= MIN_BLOCKS && Number.isSafeInteger(count))) return count;
  throw new InvalidArgumentError(`Expected 0, or at least ${MIN_BLOCKS}.`);
}

export const IGNORE_DAMAGE = {
  ignoreDamage: setting.boolean({
    placeholder: "<boolean>",
    env: "IGNORE_DAMAGE",
    help: "serve what is readable of damaged data; only for when no intact copy exists",
    default: false,
  }),
};
