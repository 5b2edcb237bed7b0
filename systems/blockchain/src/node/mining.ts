/** Derives from the node's settings whether and when it mines, and to which address. */
import type { NetworkName } from "../consensus/params.ts";
import type { MiningPolicy } from "../miner/types.ts";
import type { NodeSettings } from "./settings.ts";

type PolicySetting = "miningWhen" | "miningIntervalSeconds" | "miningIdleSeconds";
type MiningSettings = Pick<
  NodeSettings,
  "miningWhen" | "nodeMiningAddress" | "minerAddress" | "walletAddressPool" | "instanceNumber"
>;

/**
 * When the background miner mines. Undefined if only on demand, which is the default on regtest: blocks cost nothing
 * there, and the chain would grow by thousands per second.
 */
export function miningPolicy(
  settings: Pick<NodeSettings, PolicySetting>,
  network: NetworkName,
): MiningPolicy | undefined {
  const fallback = network === "regtest" ? "demand" : "always";
  const when = settings.miningWhen === "default" ? fallback : settings.miningWhen;
  if (when === "demand") return undefined;
  const { miningIntervalSeconds: seconds, miningIdleSeconds: idleSeconds = seconds } = settings;
  if (when === "interval")
    return { kind: "interval", ms: seconds * 1000, idleMs: Math.max(seconds, idleSeconds) * 1000 };
  return when === "always" ? { kind: "always" } : { kind: "transactions", atLeast: 1 };
}

/** Why the background miner can't be started manually. Undefined if it can. */
export function noMining(
  settings: Pick<NodeSettings, PolicySetting | "nodeIsMiner" | "miningThreads">,
  network: NetworkName,
): string | undefined {
  if (!settings.nodeIsMiner || settings.miningThreads === 0)
    return "this node is not a miner: start it with NODE_IS_MINER and MINING_THREADS";
  return miningPolicy(settings, network) ? undefined : "this node mines on demand only, as MINING_WHEN says";
}

/**
 * The address that the operator set: this node's own, the one in the Secret, or the one in the pool at this node's
 * ordinal.
 */
export function miningSetting(settings: MiningSettings, ordinal: number | undefined): string | undefined {
  const pool = (settings.walletAddressPool ?? "").split(/[\s,]+/).filter(Boolean);
  const number = settings.instanceNumber ?? ordinal ?? 0;
  return settings.nodeMiningAddress ?? settings.minerAddress ?? pool[number % Math.max(1, pool.length)];
}
