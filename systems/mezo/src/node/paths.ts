/** The paths of a node's files, which config.toml may change. */
import { resolve } from "node:path";
import type { Home } from "../home.ts";
import type { Settings } from "../toml/keys.ts";
import { readSettings } from "../toml/read.ts";

/** Returns the paths of the node's files. Names are relative to the home folder unless they begin with /. */
export const filesOf = ({ dir }: Pick<Home, "dir">, settings: Settings) => ({
  data: resolve(dir, settings.db_dir),
  genesis: resolve(dir, settings.genesis_file),
  nodeKey: resolve(dir, settings.node_key_file),
  validatorKey: resolve(dir, settings.priv_validator_key_file),
  signState: resolve(dir, settings.priv_validator_state_file),
});

export type NodePaths = ReturnType<typeof filesOf>;

/** Each revision has its own folder, because blocks that an earlier revision decided are not part of this one. */
export const consensusFolder = (revision: number): string => (revision === 1 ? "consensus" : `consensus-${revision}`);

/**
 * @format mezo: `missing-blocks.json` in the data folder
 * Contains the witness's record while the node knows that it is missing committed blocks.
 * @since 0.3.0: the file, which older releases ignore.
 */
export const lossFileOf = (data: string): string => resolve(data, "missing-blocks.json");

/** The home with the paths that the running node uses. Rejects with MezoError `config` if the settings are wrong. */
export const configuredHome = async (home: Home): Promise<Home & { readonly data: string }> => ({
  ...home,
  ...filesOf(home, (await readSettings(home.dir)).settings),
});
