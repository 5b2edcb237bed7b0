/** blockchain's scheduled backups. */
import { tmpdir } from "node:os";
import type { BackupContext } from "@coracle/backup";
import { type BackupSystem, folderBackupSystem } from "@coracle/backup/archive";
import { nameOf } from "@coracle/kube";
import { BlockchainError } from "../errors.ts";
import { ownName } from "../names.ts";
import { checkBlocks, readBackup, walletsText } from "./folder.ts";
import { findMembers, isWalletClaim, usedClaims } from "./members.ts";
import { save } from "./save.ts";

export const backupSystem: BackupSystem = folderBackupSystem({
  name: "blockchain",
  hasPrivateKeys: true,
  save,
  identify,
  async check(folder, log) {
    const wallets = walletsText(await readBackup(folder));
    const { height, hash } = await checkBlocks(folder, tmpdir(), log);
    return { height, digest: hash, summary: `block ${height}, ${wallets}` };
  },
});

/**
 * All installations have the same genesis, so this goes by the volume with the users' wallets. If that is lost, a new
 * store begins, and backups without these wallets never displace those that have them.
 */
async function identify(context: BackupContext): Promise<string> {
  const members = await findMembers(context);
  const keeper = members.find(({ name }) => name === ownName(context, "webserver-0")) ?? members[0];
  const name = Object.values(keeper?.claims ?? {}).find(isWalletClaim);
  const uid = (await usedClaims(context)).find((claim) => nameOf(claim) === name)?.metadata?.uid;
  if (uid === undefined) throw new BlockchainError("not-found", "The volume with the wallets does not exist yet.");
  return uid.slice(0, 13);
}
