/** The names that backups and restores both need. */

export const SEQUENCERS = "mojave-sequencer-deployment";
export const NODES = "mojave-node";
export const LEASE = "sequencer-leader";
export const CONTAINER = "mojave-sequencer";
/** The file's name in the folder of a backup. */
export const FILE = "rollup";
