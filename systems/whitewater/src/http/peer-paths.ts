/** Where members reach each other on the HTTP port. */
export const PEER_PATH = "/peer/membership";
export const RAFT_PATH = "/peer/raft";
/** What a connection to `RAFT_PATH` is upgraded to. */
export const RAFT_PROTOCOL = "whitewater-raft";
/** Where the backup agent sends a backup to a member without data, and what that connection is upgraded to. */
export const INSTALL_PATH = "/peer/install";
export const INSTALL_PROTOCOL = "backup-install";
