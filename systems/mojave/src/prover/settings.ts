/** All settings of `mojave-prover`. */
import { type ConfigOf, setting } from "@coracle/pod";
import { defaultDir, HEALTH_OPTIONS, LOG_LEVEL, NETWORK, NO_DAEMON } from "../options/common.ts";
import { ADDRESS, ignored, PORT } from "../options/table.ts";

export const PROVER_OPTIONS = {
  datadir: setting.string({
    placeholder: "<dir>",
    env: "ETHREX_DATADIR",
    help: "folder for the prover's key",
    default: defaultDir("prover"),
  }),
  ...NETWORK,
  "prover.host": setting.custom({
    ...ADDRESS,
    help: "address where sequencers send batches (default: 127.0.0.1; in Kubernetes, all)",
  }),
  "prover.port": setting.integer({ ...PORT, help: "port where sequencers send batches", default: 3900 }),
  "prover.queueCapacity": setting.integer({
    placeholder: "<count>",
    help: "maximum number of waiting batches",
    default: 100,
    min: 1,
    max: 10_000,
  }),
  "prover.private_key": setting.string({
    placeholder: "<hex>",
    help: "the private key; other users can see it on the command line, so set PRIVATE_KEY or PRIVATE_KEY_FILE instead",
  }),
  ...HEALTH_OPTIONS,
  ...LOG_LEVEL,
  "prover.alignedMode": ignored("this prover signs what it has executed, and makes no validity proofs", "[enabled]"),
  ...NO_DAEMON,
};

export type ProverSettings = ConfigOf<typeof PROVER_OPTIONS>;
