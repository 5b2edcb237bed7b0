/** The options that several of mojave's programs have. */
import { host, type OptionRow, port } from "./table.ts";

export const NETWORK: OptionRow = {
  flags: "--network <name|file>",
  env: "ETHREX_NETWORK",
  help: "testnet, chain:ID for a rollup without test coins (both may end in :osaka), or the path of a genesis file",
  default: "testnet",
};

export const HEALTH_OPTIONS: readonly OptionRow[] = [
  {
    flags: "--health.addr <address>",
    env: "HEALTH_ADDR",
    help: "address of probes and metrics (default: see below)",
    parse: host,
  },
  { flags: "--health.port <port>", env: "HEALTH_PORT", help: "port of probes and metrics", default: 9595, parse: port },
];

export const LOG_LEVEL: OptionRow = {
  flags: "--log.level <level>",
  env: "LOG_LEVEL",
  help: "debug, info, warn or error",
  default: "info",
};

export const NO_DAEMON: OptionRow = {
  flags: "--no-daemon",
  help: "stay in the foreground (always the case in Kubernetes)",
};

/** Mojave's own node and sequencer have these. They are accepted, with a warning. */
export const IGNORED_OPTIONS: readonly OptionRow[] = [
  { flags: "--metrics", help: "", ignored: "metrics are always on the health port" },
  { flags: "--metrics.addr <address>", help: "", ignored: "metrics are on the health port" },
  { flags: "--metrics.port <port>", env: "ETHREX_METRICS_PORT", help: "", ignored: "metrics are on the health port" },
  { flags: "--sponsorable-addresses <file>", help: "", ignored: "nobody else pays for a transaction" },
  { flags: "--force", help: "", ignored: "data is never removed at a start; empty the folder yourself" },
];
