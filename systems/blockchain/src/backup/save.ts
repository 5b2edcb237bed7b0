/** Saves the chain and the wallets of a running system, or only its keys. */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import {
  type BackupContext,
  type BackupResult,
  copyOutput,
  isLocalFailure,
  type SaveKeysOptions,
  type SaveOptions,
  saveFolder,
} from "@coracle/backup";
import { replaceFile } from "@coracle/base/files";
import { checkedJson } from "@coracle/base/integrity";
import { quoted } from "@coracle/base/quote";
import { isKubeError, isPodReady, nameOf } from "@coracle/kube";
import type { ChainTip } from "../copies/chain-stream.ts";
import { BlockchainError, messageOf } from "../errors.ts";
import { targetOf } from "../names.ts";
import { chainsOf, isBehind } from "./chains.ts";
import { checkBlocks, FILES, readBackup, walletsText } from "./folder.ts";
import {
  CONTAINER,
  findMembers,
  isScaledAway,
  isWalletClaim,
  type Member,
  requireSuccess,
  usedClaims,
} from "./members.ts";
import { readPassphrases } from "./passphrases.ts";
import { ANSWERS, hasWalletVolume, readWalletVolume, WALLETS } from "./wallet-volumes.ts";

export const COPY_COMMAND = ["blockchain", "backup"];

export interface Saved extends ChainTip, BackupResult {
  readonly folder: string;
  readonly sizeBytes: number;
  readonly withKeys: boolean;
}

export async function save(context: BackupContext, { parent, withKeys }: SaveOptions): Promise<Saved> {
  const failures: string[] = [];
  const { wallets, ...saved } = await saveFolder(parent, "blockchain", async (draft) => {
    const tip = await saveChain(context, draft, failures);
    await saveFiles(context, draft, withKeys);
    const { size } = await stat(join(draft, FILES.chain));
    return { label: `block-${tip.height}`, ...tip, sizeBytes: size, wallets: walletsText(await readBackup(draft)) };
  });
  const keys = withKeys ? `It has ${wallets}: keep it secret.` : "It has no wallets.";
  const text = [`The chain up to block ${saved.height} is in ${saved.folder}. ${keys}`, ...failures].join("\n");
  return { ...saved, withKeys, text };
}

/** Call this after the chain is saved, so that the wallets have the key of every payment in its blocks. */
export async function saveFiles(context: BackupContext, folder: string, withKeys: boolean): Promise<void> {
  const skipped = withKeys ? await saveWallets(context, folder) : [];
  await replaceFile(join(folder, FILES.contents), checkedJson({ format: 1, files: await readdir(folder), skipped }));
}

/** The nodes that have the whole best chain. Rejects if there is none. */
export async function sourcesOf(context: BackupContext): Promise<readonly string[]> {
  const chains = await chainsOf(context, await findMembers(context));
  const sources = chains.filter((chain) => chain.hasAllBlocks && !chains.some((other) => isBehind(chain, other)));
  if (sources.length > 0) return sources.map(({ name }) => name);
  throw new BlockchainError(
    "failed",
    `No backup was made. No unpruned node answers and is up to date. See: coracle status ${targetOf(context)}`,
  );
}

export const hasReadyMember = async (context: BackupContext): Promise<boolean> =>
  (await findMembers(context)).some(({ pod }) => pod !== undefined && isPodReady(pod));

/** Adds a line to `failures` for each node that it passes over. */
async function saveChain(context: BackupContext, draft: string, failures: string[]): Promise<ChainTip> {
  for (const name of await sourcesOf(context)) {
    try {
      const pod = { name, container: CONTAINER };
      requireSuccess(name, await copyOutput(context, pod, COPY_COMMAND, join(draft, FILES.chain)));
      return (await checkBlocks(draft, draft, context.log)).tip;
    } catch (error) {
      if (isLocalFailure(error)) throw error;
      failures.push(`The chain of ${name} could not be copied: ${messageOf(error)}`);
    }
  }
  throw new BlockchainError("failed", `No backup was made. ${failures.join("\n")}`);
}

/** Resolves with the nodes that are scaled away, if their volumes can't be read: the agent may not create pods. */
async function saveWallets(context: BackupContext, draft: string): Promise<readonly string[]> {
  const skipped: string[] = [];
  for (const member of (await findMembers(context)).filter(hasWalletVolume)) {
    try {
      await copyVolume(context, member, draft, (name) => name === WALLETS || name === ANSWERS, { needsAll: true });
    } catch (cause) {
      if (!isKubeError(cause, "forbidden")) throw cause;
      if (isScaledAway(member) && member.ordinal > 0) skipped.push(member.name);
      else
        throw new BlockchainError(
          "failed",
          `No backup was made: the wallets of ${member.name} can't be read. Does it run? See: coracle status ${targetOf(context)}`,
          { cause },
        );
    }
  }
  await savePassphrases(context, draft);
  return skipped;
}

/** Copies every file of every wallet volume, also those that no node uses. */
export async function saveKeys(
  context: BackupContext,
  { folder, contextFlag = "" }: SaveKeysOptions,
): Promise<BackupResult> {
  const members = await findMembers(context);
  const failures: string[] = [];
  for (const claim of (await usedClaims(context)).map(nameOf).filter(isWalletClaim)) {
    // Whoever gives up one unreadable volume must not lose the others with it.
    await copyVolume(context, holderOf(claim, members), folder, () => true).catch((error: unknown) =>
      failures.push(`${claim}: ${messageOf(error)}`),
    );
  }
  await savePassphrases(context, folder);
  if (failures.length > 0) throw new BlockchainError("failed", failures.join("\n"));
  if (!(await readdir(folder)).some((name) => /-\d+\.wallets\.dat$/.test(name)))
    return { text: `No node has a wallet. Any other files of their wallet volumes are in ${folder}.` };
  const wallets = walletsText(await readBackup(folder));
  const command = `coracle restore ${targetOf(context)} --from ${quoted(folder)}${contextFlag} --namespace ${context.namespace}`;
  return { text: `${folder} has ${wallets}. To import: ${command}` };
}

/** A PVC without a member, such as the shared one of an older installation, is mounted in the place of a member's. */
function holderOf(claim: string, members: readonly Member[]): Member {
  const owner = members.find(({ claims }) => Object.values(claims).includes(claim));
  if (owner) return owner;
  const [model] = members;
  if (!model)
    throw new BlockchainError("not-found", `The PVC ${claim} can't be read. First run: coracle up blockchain`);
  const name = /-wallets-(.+-\d+)$/.exec(claim)?.[1] ?? claim;
  const template = model.set.spec?.volumeClaimTemplates?.map(nameOf).find((each) => each.endsWith("-wallets"));
  return { ...model, name, pod: undefined, claims: { [template ?? `${nameOf(model.set)}-wallets`]: claim } };
}

async function copyVolume(
  context: BackupContext,
  member: Member,
  folder: string,
  isWanted: (name: string) => boolean,
  options?: { readonly needsAll: boolean },
): Promise<void> {
  context.log(`copying the wallets of ${member.name}`);
  for (const [name, content] of await readWalletVolume(context, member, options))
    if (isWanted(name)) await replaceFile(join(folder, `${member.name}.${name}`), content);
}

const savePassphrases = async (context: BackupContext, folder: string): Promise<void> =>
  replaceFile(join(folder, FILES.secret), checkedJson({ data: await readPassphrases(context) }));
