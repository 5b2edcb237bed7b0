/** Decides what a node does about a damaged file. */
import { relative, sep } from "node:path";
import type { ChainSource } from "@coracle/bft";
import type { ConsensusStart } from "../genesis/consensus-start.ts";
import { consensusFolder, type NodePaths } from "./paths.ts";

export interface RepairPlan {
  /** Who has what the file held: nobody but an operator, this node itself, or its peers. */
  readonly from: "operator" | "self" | "peers";
  /** What goes into quarantine, relative to the data folder. Never the sign state. */
  readonly names: readonly string[];
}

/** Made anew from the chain. The record of Ethereum comes from the sidecar, if the genesis and the chain agree with it. */
const DERIVED = ["comet", "snapshots", "ethereum.json"];

export function planRepair(file: string, paths: NodePaths, { revision }: ConsensusStart): RepairPlan {
  const nameOf = (path: string) => relative(paths.data, path).split(sep)[0] as string;
  const irreplaceable = [paths.signState, paths.nodeKey, paths.validatorKey];
  const plan: RepairPlan = DERIVED.includes(nameOf(file))
    ? { from: "self", names: [nameOf(file)] }
    : { from: "peers", names: [consensusFolder(revision), "evm", "comet", "snapshots"] };
  const isSafe = irreplaceable.every((path) => path !== file && !plan.names.includes(nameOf(path)));
  return isSafe ? plan : { from: "operator", names: [] };
}

/**
 * A snapshot lacks old blocks and states, so a node that keeps all blocks takes none. Peers can't send the blocks from
 * before a restore.
 */
export const sourceKinds = ({ appHash }: ConsensusStart, mayLoseHistory: boolean): ChainSource["kind"][] => [
  ...(mayLoseHistory ? (["snapshot"] as const) : []),
  ...(appHash ? [] : (["blocks"] as const)),
];
