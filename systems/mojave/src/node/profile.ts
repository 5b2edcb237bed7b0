/**
 * @format mojave: `profile.json` of a node or signer
 * A second copy of the information that a node can't fetch again from its sources. Without this file, a repaired node
 * would trust the first signing key that it sees, accept a retired key, and stop being an archive node.
 * @since 0.2.0: older releases ignore it.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { checkedJson, parseCheckedJson } from "@coracle/base/integrity";
import { fromHex, toHex } from "@coracle/evm";
import type { Stores } from "../integrity/stores.ts";
import { firstHeight } from "../records/first-height.ts";
import { recordNames } from "../records/names.ts";
import { SEALER } from "./sealers.ts";

export interface Profile {
  /** The records that say whose seals count, by name and in hex. */
  readonly trust?: Readonly<Record<string, string>>;
  readonly isArchive?: boolean;
  /** The height of its oldest block. */
  readonly oldest?: number | undefined;
}

/**
 * How many states a node keeps that is no archive.
 * @limit mojave: past states that a node keeps without `--archive` | requests for older states get `historical state
 * ... is not available`
 */
export const RECENT_STATES = 128;

const fileIn = (dir: string): string => join(dir, "profile.json");

/** Empty if the file is lost or damaged. The next scrub then writes it again. */
export const readProfile = (dir: string): Promise<Profile> =>
  readFile(fileIn(dir), "utf8")
    .then((text) => parseCheckedJson(text, fileIn(dir)))
    .catch(() => ({}));

export async function saveProfile(dir: string, { chain, records }: Stores): Promise<void> {
  const trust = [SEALER, recordNames.keyHistory].flatMap((name) => {
    const value = records.get(name);
    return value ? [[name, toHex(value)]] : [];
  });
  const text = checkedJson({
    trust: Object.fromEntries(trust),
    isArchive: chain.stateHistory.limit > RECENT_STATES,
    oldest: Number(firstHeight(chain)),
  } satisfies Profile);
  if (text !== checkedJson(await readProfile(dir))) await replaceFile(fileIn(dir), text);
}

export function restoreTrust({ records }: Stores, { trust = {} }: Profile): void {
  for (const [name, value] of Object.entries(trust)) if (!records.get(name)) records.write([[name, fromHex(value)]]);
}
