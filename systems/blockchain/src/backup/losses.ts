/** What a restore or a deletion would destroy. */
import { tmpdir } from "node:os";
import {
  type BackupContext,
  BackupError,
  type DestructiveAction,
  type Loss,
  type RestoreOptions,
  requireRoom,
} from "@coracle/backup";
import { nameOf } from "@coracle/kube";
import { chainsOf, isBehind, type MemberChain, rpcIn } from "./chains.ts";
import { checkBlocks, readBackup } from "./folder.ts";
import {
  CONTAINER,
  findMembers,
  isRunning,
  isWalletClaim,
  type Member,
  refuseMixedChains,
  usedClaims,
} from "./members.ts";
import { hasWalletVolume, readWalletVolume, WALLETS } from "./wallet-volumes.ts";

export const DATA_MOUNT = "/app/data";

export async function findLosses(context: BackupContext, action: DestructiveAction): Promise<readonly Loss[]> {
  if (action.kind === "restore") return lossesOfRestore(context, action);
  return action.pods ? lossesOfPods(context, action.pods) : lossesOfAll(context);
}

async function lossesOfRestore(context: BackupContext, options: RestoreOptions): Promise<readonly Loss[]> {
  if (options.shard !== undefined) throw new BackupError("bad-setting", "blockchain has no shards.");
  const { network, tip } = await readBackup(options.folder, options.only);
  const checked = tip && (await checkBlocks(options.folder, tmpdir(), context.log));
  const members = await findMembers(context);
  if (!tip) refuseMixedChains(members);
  const chains = await chainsOf(context, members);
  const [best] = chains;
  if (best && best.network !== network)
    throw new BackupError(
      "refused",
      `The backup is of the network ${network}, and the nodes are on ${best.network}. Nothing was changed. Restore it into an installation with BLOCKCHAIN_NETWORK=${network}.`,
    );
  if (!tip || !checked) return [];
  // A pruned node prunes while it restores, so it needs less.
  const unpruned = members.filter(({ name }) => chains.find((chain) => chain.name === name)?.hasAllBlocks !== false);
  const volumes = unpruned.map(({ name }) => ({ pod: { name, container: CONTAINER }, dir: DATA_MOUNT }));
  await requireRoom(context, volumes, checked.diskBytes, options);
  if (!best) return [{ kind: "data", text: `No node answers. Any blocks after the backup's ${tip.height} are lost.` }];
  if (best.height === 0 || best.hash === tip.hash) return [];
  const hash = await rpcIn(context, best.name, "getblockhash", String(tip.height)).catch(() => undefined);
  const lost = hash === tip.hash ? "The later blocks" : "The chain here lacks that block. Its own blocks";
  const text = `The chain is at block ${best.height}; this backup ends at ${tip.height}. ${lost} are lost, with their payments. All wallets stay.`;
  return [{ kind: "data", text }];
}

async function lossesOfAll(context: BackupContext): Promise<readonly Loss[]> {
  const claims = (await usedClaims(context)).map(nameOf);
  const wallets = claims.filter(isWalletClaim);
  const [best] = await chainsOf(context, await findMembers(context));
  const losses: Loss[] = [];
  if (best || claims.some((name) => /^(miner|webserver)-data-/.test(name)))
    losses.push({
      kind: "data",
      text: `All copies of the chain${best ? `, up to block ${best.height},` : ""} are lost.`,
    });
  if (wallets.length > 0)
    losses.push({ kind: "keys", text: `The wallets on these PVCs may hold coins: ${wallets.join(", ")}.` });
  return losses;
}

async function lossesOfPods(context: BackupContext, pods: readonly string[]): Promise<readonly Loss[]> {
  const members = await findMembers(context);
  const doomed = members.filter(({ name }) => pods.includes(name));
  // The others are asked later, so that new blocks do not make them look behind.
  const lost = await chainsOf(context, doomed);
  const kept = await chainsOf(
    context,
    members.filter((member) => !doomed.includes(member)),
  );
  const losses = doomed.flatMap(({ name }) =>
    lostBlocks(
      name,
      lost.find((chain) => chain.name === name),
      kept,
    ),
  );
  for (const member of doomed)
    if (await mayHaveWallets(context, member))
      losses.push({ kind: "keys", text: `No other node has the wallets of ${member.name}, which may hold coins.` });
  return losses;
}

/** Even a pruned node needs an unpruned one, from which it can fetch the chain again. */
export function lostBlocks(name: string, own: MemberChain | undefined, kept: readonly MemberChain[]): Loss[] {
  const known = own ? [own, ...kept] : kept;
  const complete = kept.filter(({ hasAllBlocks }) => hasAllBlocks);
  const hasOwnBlocks = (chain: MemberChain): boolean => chain.work >= (own?.work ?? 0n);
  if (complete.some((chain) => hasOwnBlocks(chain) && !known.some((other) => isBehind(chain, other)))) return [];
  const reason = complete.length > 0 ? "the other unpruned nodes are behind" : "no other unpruned node answers";
  return [{ kind: "data", text: `${name} could not fetch its ${own ? `${own.height} ` : ""}blocks again: ${reason}.` }];
}

async function mayHaveWallets(context: BackupContext, member: Member): Promise<boolean> {
  if (!hasWalletVolume(member)) return false;
  const files = isRunning(member) ? await readWalletVolume(context, member).catch(() => undefined) : undefined;
  return files?.has(WALLETS) ?? true;
}
