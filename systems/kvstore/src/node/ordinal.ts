/** Reads MASTER_ORDINAL: the number of the pod that should be the primary whenever that loses no data. */
import { KvStoreError } from "../errors.ts";

/**
 * Reads the file named by MASTER_ORDINAL_FILE (the mounted ConfigMap, which follows edits) or, without it,
 * MASTER_ORDINAL. Undefined if neither is set. Rejects with `bad-config` if the value is not an ordinal.
 */
export async function readOrdinal(
  env: NodeJS.ProcessEnv,
  read: (path: string) => Promise<string>,
): Promise<number | undefined> {
  const path = env.MASTER_ORDINAL_FILE;
  const fromFile = path ? await read(path).catch(() => undefined) : undefined;
  const text = (fromFile ?? env.MASTER_ORDINAL ?? "").trim();
  if (text === "") return undefined;
  if (!/^\d{1,6}$/.test(text))
    throw new KvStoreError(
      "bad-config",
      `MASTER_ORDINAL must be a pod's number, such as 0 for kvstore-0, not "${text}".`,
    );
  return Number(text);
}
