/**
 * Restores a backup. Nodes follow the chain with the most work, so a single volume that kept a longer chain would undo
 * the restore. All nodes therefore stop, and every volume gets the backup's chain, also those of nodes that are scaled
 * away. Wallets are only ever added to.
 */
import { createReadStream } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import {
  type BackupContext,
  type BackupResult,
  olderKeptIn,
  type RestoreOptions,
  requireRoomOfStopped,
  resumeWorkload,
  runWithProgress,
  waitFor,
  whileStopped,
  workloadOf,
} from "@coracle/backup";
import { isPodReady } from "@coracle/kube";
import type { ChainTip } from "../copies/chain-stream.ts";
import type { WalletImport } from "../copies/import-wallets.ts";
import { BlockchainError, messageOf } from "../errors.ts";
import { ownName } from "../names.ts";
import { encodeWallets } from "../wallet/file/format.ts";
import { rpcIn } from "./chains.ts";
import { type Backup, FILES, readBackup, walletsText } from "./folder.ts";
import { DATA_MOUNT } from "./losses.ts";
import {
  CHAIN_ANNOTATION,
  CONTAINER,
  findMembers,
  isScaledAway,
  type Member,
  mayHaveMixedChains,
  refuseMixedChains,
  requireSuccess,
  runIn,
  VOLUME_POD_APP,
  withAllClaims,
  withVolumePod,
} from "./members.ts";
import { keepPassphrases } from "./passphrases.ts";

export interface Restored extends Partial<ChainTip>, BackupResult {
  readonly nodes: readonly string[];
}

/** With `only`, or from a folder of saved keys, it restores wallets and leaves the chain alone. */
export async function restore(context: BackupContext, options: RestoreOptions): Promise<Restored> {
  const { folder, only, isUnsaved = false } = options;
  const backup = await readBackup(folder, only);
  const { tip } = backup;
  const before = await findMembers(context);
  if (!tip) refuseMixedChains(before);
  const sets = [...new Set(targetsOf(backup, before).map(({ set }) => set))];
  if (sets.length === 0) throw new BlockchainError("not-found", "There is no node. First run: coracle up blockchain");
  const notes = [...(await keepPassphrases(context, backup.passphrases))];
  const setAside: string[] = [];
  let mayDiffer = mayHaveMixedChains(before);
  const workloads = sets.map((set) => workloadOf(set, { marks: { [CHAIN_ANNOTATION]: tip ? "true" : null } }));
  const stopped = { workloads, app: ownName(context, VOLUME_POD_APP), mayDiffer: () => mayDiffer, explain };
  const targets = await whileStopped(context, stopped, async () => {
    // An autoscaler may have added members until they were stopped.
    const members = await findMembers(context);
    const found = targetsOf(backup, members);
    for (const member of found) await checkRoom(context, member, options);
    await onAllVolumes(context, found, async (member, pod) => {
      notes.push(...(await addWallets(context, pod, member, importFor(member, backup, members))));
      if (!tip) return;
      mayDiffer = true;
      setAside.push(...(await loadChain(context, pod, member, join(folder, FILES.chain), isUnsaved)));
    });
    return found;
  });
  for (const workload of workloads) await resumeWorkload(context, workload);
  for (const { name } of targets.filter((member) => !isScaledAway(member))) await untilServing(context, name, tip);
  const nodes = targets.map(({ name }) => name);
  const restored = tip ? `block ${tip.height} and ${walletsText(backup)}` : `${walletsText(backup)}, and no blocks`;
  return {
    ...tip,
    nodes,
    ...(isUnsaved && { setAside: setAside.sort() }),
    text: [`Restored on ${nodes.join(", ")}: ${restored}.`, ...notes.sort()].join("\n"),
  };
}

const checkRoom = (context: BackupContext, member: Member, options: RestoreOptions): Promise<void> =>
  requireRoomOfStopped(
    context,
    options,
    { pod: { name: member.name, container: CONTAINER }, dir: DATA_MOUNT },
    async (use) => withVolumePod(context, await withAllClaims(context, member), use),
  );

function explain(cause: unknown, staysStopped: boolean): BlockchainError {
  const outcome = staysStopped
    ? "The nodes may have different chains, so all stay stopped. Restore again to finish."
    : "No chain was changed, and the nodes start again.";
  return new BlockchainError("failed", `${messageOf(cause)}\n${outcome}`, { cause });
}

const targetsOf = ({ tip, volumes }: Backup, members: readonly Member[]): readonly Member[] =>
  members.filter((member) => tip || volumes.some(({ pod }) => heirOf(pod, members) === member));

/** `shop-miner-1` is `miner-1`, so that a backup fits an installation of another name. */
const manifestNameOf = (pod: string): string => /(miner|webserver)-\d+$/.exec(pod)?.[0] ?? pod;

const counterpartOf = (pod: string, members: readonly Member[]): Member | undefined =>
  members.find(({ name }) => name === pod) ?? members.find(({ name }) => manifestNameOf(name) === manifestNameOf(pod));

/** The wallets of a node that does not exist here go to the first of its kind, which exists at every scale. */
const heirOf = (pod: string, members: readonly Member[]): Member | undefined =>
  counterpartOf(pod, members) ?? counterpartOf(pod.replace(/\d+$/, "0"), members) ?? members[0];

function importFor(member: Member, { network, tip, volumes }: Backup, members: readonly Member[]): WalletImport {
  const own =
    volumes.find(({ pod }) => pod === member.name) ?? volumes.find(({ pod }) => counterpartOf(pod, members) === member);
  const wallets = [...(own?.wallets ?? [])];
  for (const volume of volumes.filter((other) => other !== own && heirOf(other.pod, members) === member))
    for (const wallet of volume.wallets) {
      let name = `${volume.pod}.${wallet.name}`;
      while (wallets.some((other) => other.name === name)) name += "_";
      wallets.push({ ...wallet, name, loaded: false });
    }
  return { wallets: encodeWallets({ network, wallets }), answers: own?.answers, height: tip?.height };
}

/**
 * Works on as many at once as were running: the cluster may have no room for those that are scaled away. Rejects only
 * when these have ended, so that no temporary pod is left.
 */
async function onAllVolumes(
  context: BackupContext,
  members: readonly Member[],
  work: (member: Member, pod: string) => Promise<void>,
): Promise<void> {
  const size = Math.max(1, members.filter((member) => !isScaledAway(member)).length);
  const queue = members.toSorted((a, b) => Number(isScaledAway(a)) - Number(isScaledAway(b)));
  while (queue.length > 0) {
    const results = await Promise.allSettled(
      queue
        .splice(0, size)
        .map(async (member) =>
          withVolumePod(context, await withAllClaims(context, member), (pod) => work(member, pod)),
        ),
    );
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }
}

async function addWallets(context: BackupContext, pod: string, { name }: Member, request: WalletImport) {
  const input = Readable.from([Buffer.from(`${JSON.stringify(request)}\n`)]);
  const printed = await runIn(context, pod, ["blockchain", "import-wallets"], input);
  return printed === "" ? [] : printed.split("\n").map((note) => `${name}: ${note}.`);
}

/** Resolves with where the volume keeps former chains. */
async function loadChain(context: BackupContext, pod: string, { name }: Member, file: string, isUnsaved: boolean) {
  const command = ["blockchain", "restore", ...(isUnsaved ? ["--keep"] : [])];
  const { result, texts, ...ended } = await runWithProgress<{ readonly kept: readonly string[] }>(
    { ...context, log: (line) => context.log(`${name}: ${line}`) },
    { name: pod, container: CONTAINER },
    command,
    createReadStream(file),
  );
  requireSuccess(name, ended);
  const setAside = (result?.kept ?? olderKeptIn(texts)).map((dir) => `${name}:${dir}`);
  for (const location of setAside) context.log(`former data is kept in ${location}`);
  return setAside;
}

async function untilServing(context: BackupContext, name: string, tip: ChainTip | undefined): Promise<void> {
  let member: Member | undefined;
  await waitFor(context, `${name} to be ready after the restore`, async () => {
    // An autoscaler may remove it meanwhile.
    member = (await findMembers(context)).find((other) => other.name === name && !isScaledAway(other));
    return member === undefined || (member.pod !== undefined && isPodReady(member.pod));
  });
  if (!member || !tip || (await rpcIn(context, name, "getblockhash", String(tip.height))) === tip.hash) return;
  throw new BlockchainError(
    "failed",
    `The wallets are restored, but ${name} has left the backup's chain for one with more work, from a peer outside this installation. To stay on the backup's, disconnect that peer and restore again.`,
  );
}
