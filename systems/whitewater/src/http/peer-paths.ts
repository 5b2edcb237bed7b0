/** Where members reach each other on the HTTP port. */
export const PEER_PATH = "/peer/membership";
export const RAFT_PATH = "/peer/raft";
/** What a connection to `RAFT_PATH` is upgraded to. */
export const RAFT_PROTOCOL = "whitewater-raft";
