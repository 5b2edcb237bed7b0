/** All settings of `mojave-prover`. */
import { HEALTH_OPTIONS, LOG_LEVEL, NETWORK, NO_DAEMON } from "../options/common.ts";
import { defaultDir } from "../options/data-dir.ts";
import { host, integer, type OptionRow, port } from "../options/table.ts";

/** The result of commander's `opts()`. */
export interface ProverSettings {
  readonly datadir: string;
  readonly network: string;
  readonly "prover.host"?: string;
  readonly "prover.port": number;
  readonly "prover.queueCapacity": number;
  readonly "prover.private_key"?: string;
  readonly "health.addr"?: string;
  readonly "health.port": number;
  readonly "log.level"?: string;
  readonly daemon: boolean;
}

export const PROVER_OPTIONS: readonly OptionRow[] = [
  {
    flags: "--datadir <dir>",
    env: "ETHREX_DATADIR",
    help: "folder for the prover's key",
    default: defaultDir("prover"),
  },
  NETWORK,
  { flags: "--prover.host <address>", help: "address where sequencers send batches (default: see below)", parse: host },
  { flags: "--prover.port <port>", help: "port where sequencers send batches", default: 3900, parse: port },
  {
    flags: "--prover.queue-capacity <count>",
    help: "maximum number of waiting batches",
    default: 100,
    parse: integer(1, 10_000),
  },
  {
    flags: "--prover.private_key <hex>",
    help: "the private key; other users can see it on the command line, so set PRIVATE_KEY or PRIVATE_KEY_FILE instead",
  },
  ...HEALTH_OPTIONS,
  LOG_LEVEL,
  {
    flags: "--prover.aligned-mode [enabled]",
    help: "",
    ignored: "this prover signs what it has executed, and makes no validity proofs",
  },
  NO_DAEMON,
];
