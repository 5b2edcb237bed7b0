import { eachTransaction } from "../bitcoin/block.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { BitcoinError } from "../bitcoin/errors.ts";
import { commitmentIn, type FoundCommitment } from "./commitment.ts";

/** The commitment that a mined transaction reveals, if any. Reads its whole block, since the node may have no index. */
export async function readReveal(
  bitcoin: Pick<Bitcoin, "hashAt" | "block">,
  { txid, height }: { readonly txid: string; readonly height: number },
): Promise<FoundCommitment | undefined> {
  const hash = await bitcoin.hashAt(height);
  for (const { id, inputs } of hash ? eachTransaction(await bitcoin.block({ height, hash })) : [])
    if (id === txid) return commitmentIn(inputs[0]?.witness ?? []);
  throw new BitcoinError("syncing", `The Bitcoin node no longer has transaction ${txid} at height ${height}.`);
}
