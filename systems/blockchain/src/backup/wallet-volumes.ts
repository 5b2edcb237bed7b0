/** Reads the files on a member's wallet volume. */
import type { BackupContext } from "@coracle/backup";
import { parseJson } from "@coracle/base/text";
import { BlockchainError } from "../errors.ts";
import { targetOf } from "../names.ts";
import { MISSING_WALLETS_FILE } from "../node/witness.ts";
import { isRunning, isWalletClaim, type Member, runIn, withVolumePod } from "./members.ts";

export const WALLETS = "wallets.dat";
export const ANSWERS = "idempotency-keys.json";

/** A script, because wallets must also be saved from the images of releases that have no command for it. */
const READ_FILES = `
const fs = require("fs"), path = require("path");
const wallets = path.resolve(process.env.WALLET_FILE), files = {};
let bytes = 0;
function read(dir, prefix) {
  for (const entry of fs.readdirSync(dir, { withFileTypes: true })) {
    const file = path.join(dir, entry.name);
    if (/[.](lock|partial)$|^lost[+]found$|^api-keys/.test(entry.name)) continue;
    if (entry.isDirectory()) read(file, prefix + entry.name + "_");
    else if ((bytes += fs.statSync(file).size) > 2 ** 27) throw dir + " has more than 128 MiB.";
    else files[file === wallets ? "${WALLETS}" : prefix + entry.name.replace(/^wallets.dat$/, "other-wallets.dat")] =
      fs.readFileSync(file, "base64");
  }
}
const hadWallets = fs.existsSync(path.join(wallets + ".lock", "has-wallets"));
const lacksWallets = fs.existsSync(path.join(wallets + ".lock", "${MISSING_WALLETS_FILE}"));
read(path.dirname(wallets), "");
console.log(JSON.stringify({ files, hadWallets, lacksWallets }));`;

interface VolumeContent {
  readonly files: Readonly<Record<string, string>>;
  readonly hadWallets: boolean;
  readonly lacksWallets: boolean;
}

export const hasWalletVolume = ({ claims }: Member): boolean => Object.values(claims).some(isWalletClaim);

/**
 * Uses a temporary pod if the member does not run. The names are safe for files. Rejects if the wallet file was lost, and
 * with `needsAll` also if the member waits for wallets that it has had.
 */
export async function readWalletVolume(
  context: BackupContext,
  member: Member,
  { needsAll = false } = {},
): Promise<ReadonlyMap<string, Buffer>> {
  const read = (pod: string) => runIn(context, pod, ["node", "-e", READ_FILES]);
  const text = await (isRunning(member) ? read(member.name) : withVolumePod(context, member, read));
  const { files, hadWallets, lacksWallets } = parseJson(text) as VolumeContent;
  if (hadWallets && files[WALLETS] === undefined)
    throw new BlockchainError(
      "damaged",
      `The wallet file of ${member.name} is missing. To bring it back: coracle restore ${targetOf(context)} --only ${member.name}`,
    );
  if (needsAll && lacksWallets)
    throw new BlockchainError("failed", `${member.name} has lost wallets. See: coracle status ${targetOf(context)}`);
  return new Map(Object.entries(files).map(([name, data]) => [encodeURIComponent(name), Buffer.from(data, "base64")]));
}
