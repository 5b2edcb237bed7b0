/** Asks running nodes which blocks they have. */
import type { BackupContext } from "@coracle/backup";
import { isRunning, type Member, runIn } from "./members.ts";

export interface MemberChain {
  readonly name: string;
  readonly network: string;
  readonly height: number;
  readonly hash: string;
  readonly work: bigint;
  /** False if it has pruned blocks, or began with a snapshot and still lacks older ones. */
  readonly hasAllBlocks: boolean;
}

export const rpcIn = (context: BackupContext, pod: string, ...words: readonly string[]): Promise<string> =>
  runIn(context, pod, ["blockchain", "rpc", ...words]);

/** The chain with the most work comes first. Leaves out the members that do not answer. */
export async function chainsOf(context: BackupContext, members: readonly Member[]): Promise<readonly MemberChain[]> {
  const chains = await Promise.all(members.filter(isRunning).map(({ name }) => chainOf(context, name).catch(() => [])));
  return chains.flat().sort((a, b) => Number(b.work - a.work));
}

async function chainOf(context: BackupContext, name: string): Promise<MemberChain> {
  const info = JSON.parse(await rpcIn(context, name, "getblockchaininfo"));
  const { chainstates } = JSON.parse(await rpcIn(context, name, "getchainstates"));
  return {
    name,
    network: info.chain,
    height: info.blocks,
    hash: info.bestblockhash,
    work: BigInt(`0x${info.chainwork}`),
    hasAllBlocks: !info.pruneheight && chainstates.every(({ validated }: { validated: boolean }) => validated),
  };
}

/** Nodes that are up to date differ by a block or two, which are still on their way. */
const MAX_LAG_BLOCKS = 3;

export const isBehind = (chain: MemberChain, other: MemberChain): boolean =>
  chain.work < other.work && Math.abs(other.height - chain.height) > MAX_LAG_BLOCKS;
