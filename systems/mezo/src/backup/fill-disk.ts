/** Gives a validator with a new disk the blocks from before the chain's restore, which peers can't send. */
import type { BackupContext } from "@coracle/backup";
import { nameOf } from "@coracle/kube";
import { consensusStartOf } from "../genesis/consensus-start.ts";
import { GENESIS, readConfigMap, validatorSets } from "./context.ts";
import { genesisAmong } from "./folder.ts";
import { restore } from "./restore.ts";
import { save } from "./save.ts";

/** Does nothing for another pod, or for a chain that was never restored. */
export async function fillDisk(
  context: BackupContext,
  { pod, parent }: { readonly pod: string; readonly parent: string },
): Promise<void> {
  if (!(await validatorSets(context)).some((set) => pod === `${nameOf(set)}-0`)) return;
  if (!consensusStartOf(genesisAmong([await readConfigMap(context, GENESIS.map)])).appHash) return;
  const { folder } = await save(context, { parent, withKeys: false });
  await restore(context, { folder, only: pod });
}
