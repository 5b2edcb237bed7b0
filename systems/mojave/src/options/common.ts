/** The options that several of mojave's programs have. */
import { setting } from "@coracle/pod";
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
    help: "address of probes and metrics (default: see below)",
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
