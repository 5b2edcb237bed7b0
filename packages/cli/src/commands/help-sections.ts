/** What `coracle --help` shows: the commands by task, and the systems. */

/**
 * The first words of the commands, by their heading, both in the order of the help. Each heading begins with "Commands",
 * since scripts that read the help look for that.
 */
export const TASKS: Readonly<Record<string, readonly string[]>> = {
  "Commands to run a system": ["doctor", "up", "status", "logs", "dashboard", "down"],
  "Commands to maintain it": ["switchover", "scale", "compact", "verify", "replace-disk"],
  "Commands to back up and restore": ["backup", "backups", "restore", "promote"],
  "Commands for an emergency": ["accept-loss", "skip-entry"],
  "Commands to inspect a bridge (mezo, mojave)": ["transfer", "audit", "cover"],
  "Commands to test a failover": ["drill", "failure", "fault"],
  "Commands for the embedded cluster": ["cluster", "node", "env", "kubeconfig", "address"],
  "Commands about coracle itself": ["completion", "version"],
};

export const SYSTEMS: Readonly<Record<string, string>> = {
  kvstore: "a replicated key-value store for Redis clients",
  whitewater: "a Raft key-value store for etcd clients",
  blockchain: "proof-of-work nodes with Bitcoin's rules",
  mezo: "an EVM chain whose coin is bridged Bitcoin",
  mojave: "an EVM rollup that settles on Bitcoin",
};
