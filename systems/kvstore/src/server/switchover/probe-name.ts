/** The client with which `kvstore switchover` measures how long no write is acknowledged. It is relayed first. */
export const PROBE_NAME = "kvstore-switchover";
