/**
 * @format mojave: A signer's `refunds/`
 * The refunds that a signer's operator has approved: one file per refund, containing the refund's address. An address
 * has a checksum, so a damaged file approves nothing. If a file is lost, the operator approves that refund again.
 * @since 0.2.0: older releases ignore it.
 */
import { existsSync, readdirSync } from "node:fs";
import { rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { privateFolder } from "@coracle/pod";
import { networkOf } from "../bitcoin/keys.ts";
import { STRAY_ID } from "../bridge/deposits/refunds.ts";
import { scriptOf } from "../bridge/ledger/payout.ts";
import { MojaveError } from "../errors.ts";
import { textIn } from "../integrity/key-file.ts";

const CHAINS = ["main", "test", "regtest", "devnet"];

function fileOf(dir: string, id: string): string {
  if (!STRAY_ID.test(id)) throw new MojaveError("usage", "Name the payment as transfer does: TXID, or TXID:INDEX.");
  return join(dir, "refunds", id.replace(":", "-"));
}

/** `dir` is the signer's data folder. Rejects with `usage`. */
export async function approveRefund(dir: string, id: string, address: string): Promise<void> {
  const file = fileOf(dir, id);
  if (!CHAINS.some((chain) => scriptOf(address, networkOf(chain))))
    throw new MojaveError("usage", "This is no Bitcoin address. Copy it again.");
  if (!existsSync(dir)) throw new MojaveError("usage", `${dir} is no signer's folder. Name its --datadir.`);
  await privateFolder(dirname(file));
  await replaceFile(file, `${address}\n`);
}

/** Rejects with `missing` if there is no such approval. */
export async function revokeRefund(dir: string, id: string): Promise<void> {
  if (!existsSync(fileOf(dir, id))) throw new MojaveError("missing", `${dir} has no approval for ${id}.`);
  await rm(fileOf(dir, id));
}

export const approvedRefund = async (dir: string, id: string): Promise<string | undefined> =>
  (await textIn(fileOf(dir, id)))?.trim();

export function approvedRefundIds(dir: string): readonly string[] {
  const folder = join(dir, "refunds");
  return existsSync(folder) ? readdirSync(folder).map((name) => name.replace("-", ":")) : [];
}
