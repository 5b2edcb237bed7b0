/** The files of a backup, and the names in the manifests. `ownName` gives those of an installation. */

export const SEQUENCERS = "mojave-sequencer-deployment";
export const NODES = "mojave-node";
export const LEASE = "sequencer-leader";
export const CONTAINER = "mojave-sequencer";
export const ROLLUP_FILE = "rollup";
export const SIGNERS = "mojave-signer";
/** The ConfigMap that describes the bridge's multisig (`CUSTODY`), and its copy in a backup. */
export const CUSTODY_MAP = "mojave-custody";
export const CUSTODY_FILE = "custody";
export const SIGNER_KEYS_SECRET = "mojave-signer-keys";
/** The Secret in which an operator may put the sequencers' key, as `private-key`. */
export const SEQUENCER_SECRET = "sequencer-secrets";
/** The names of the volume claim templates that have private keys. */
export const SEQUENCER_VOLUME = "sequencer-datadir";
export const SIGNER_KEY_VOLUME = "signer-key";
