/** What `coracle --help` shows: the commands by task, and the systems. */

/** The first words of the commands, by their heading, both in the order of the help. */
export const TASKS: Readonly<Record<string, readonly string[]>> = {
  "Run a system": ["doctor", "up", "status", "logs", "dashboard", "down"],
  "Maintain it": ["switchover", "scale", "compact", "verify", "replace-disk"],
  "Back up and restore": ["backup", "backups", "restore"],
  "Inspect a bridge (mezo, mojave)": ["transfer", "audit", "cover"],
  "Test a failover": ["drill", "fault"],
  "Use the embedded cluster": ["cluster", "node", "env", "kubeconfig", "address"],
  Other: ["completion", "version"],
};

export const SYSTEMS: Readonly<Record<string, string>> = {
  kvstore: "a replicated key-value store for Redis clients",
  whitewater: "a Raft key-value store for etcd clients",
  blockchain: "proof-of-work nodes with Bitcoin's rules",
  mezo: "an EVM chain whose coin is bridged Bitcoin",
  mojave: "an EVM rollup that settles on Bitcoin",
};
