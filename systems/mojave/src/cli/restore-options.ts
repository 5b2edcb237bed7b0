/** The options of `mojave-sequencer restore`. */
import { type ConfigOf, setting } from "@coracle/pod";
import { ASSUME_CURRENT, BITCOIN_OPTIONS } from "../bitcoin/access.ts";
import { NETWORK } from "../options/common.ts";
import { DATADIR } from "../sequencer/settings.ts";

export const RESTORE_OPTIONS = {
  ...DATADIR,
  ...NETWORK,
  ...BITCOIN_OPTIONS,
  ...ASSUME_CURRENT,
  catchUp: setting.boolean({
    placeholder: "<boolean>",
    env: "RESTORE_CATCH_UP",
    help: "add the blocks that were committed to Bitcoin after the backup, or else restore nothing; false orders the sequencers to replace them (default: neither, so they stop if Bitcoin has any)",
  }),
  committedBatch: setting.integer({
    placeholder: "<number>",
    env: "RESTORE_COMMITTED_BATCH",
    help: "a batch that is known to be on Bitcoin; --catch-up waits until the Bitcoin node has it",
    default: 0,
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
  }),
  timeout: setting.integer({
    placeholder: "<seconds>",
    env: "RESTORE_TIMEOUT",
    help: "how long --catch-up waits for the Bitcoin node, and for the last commitment to be mined",
    default: 3600,
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
  }),
};

export type RestoreSettings = ConfigOf<typeof RESTORE_OPTIONS> & { readonly id: string; readonly replace?: boolean };
