/**
 * Reads and checks a backup's folder.
 *
 * @format mezo: `objects.json` in a backup
 * The validators' ConfigMaps and Secrets. They are saved under their default names, even for a named installation.
 * @since 0.2.0: the fields `spareSecrets`, `ethereum` and `checksum`, which older releases ignore.
 * @since 0.2.0: the Secret `mezo-faucet-keystore`. Older releases restore it, but don't use it.
 */
import { createReadStream } from "node:fs";
import { join } from "node:path";
import type { ChainGap, PartialChain } from "@coracle/backup/archive";
import { parseCheckedJson } from "@coracle/base/integrity";
import { parseJson } from "@coracle/base/text";
import { genesisHashOf, toHex, type verifyCopy, verifyPartialCopy } from "@coracle/evm";
import { nameOf } from "@coracle/kube";
import type { ConfigMap } from "kubernetes-types/core/v1.js";
import { isIdentity } from "../bridge/identity.ts";
import { MezoError, messageOf } from "../errors.ts";
import { readText } from "../files.ts";
import type { Genesis } from "../genesis/types.ts";
import { genesisOf } from "../genesis/validate.ts";
import type { NewestBlock } from "../node/copies.ts";
import { evmGenesis } from "../node/evm-genesis.ts";
import { FILES, GENESIS, type SavedObjects, SETTINGS } from "./context.ts";

export async function readSavedObjects(folder: string): Promise<SavedObjects> {
  const path = join(folder, FILES.objects);
  const fields = parseCheckedJson(await readText(path, "Is this a backup of mezo?"), path);
  const { configMaps, secrets, spareSecrets = [], ethereum } = fields;
  const refused = (why: string) => new MezoError("invalid", `${path} is damaged: ${why}. Nothing was changed.`);
  if (!areObjects(configMaps) || !areObjects(secrets) || !areObjects(spareSecrets))
    throw refused("it must have lists of ConfigMaps and Secrets, each with a name and data");
  if (configMaps.map(nameOf).sort().join() !== [GENESIS.map, SETTINGS.map].join())
    throw refused(`its ConfigMaps must be ${GENESIS.map} and ${SETTINGS.map}`);
  if (ethereum !== undefined && !isIdentity(ethereum)) throw refused("its record of Ethereum names none");
  genesisAmong(configMaps);
  return { configMaps, secrets, spareSecrets, ethereum };
}

const areObjects = (list: unknown): list is readonly Pick<ConfigMap, "metadata" | "data">[] =>
  Array.isArray(list) &&
  list.every(
    (item) =>
      typeof item?.metadata?.name === "string" &&
      item.data instanceof Object &&
      Object.values(item.data).every((value) => typeof value === "string"),
  );

export function genesisAmong(maps: readonly ConfigMap[]): Genesis {
  const text = maps.find((map) => nameOf(map) === GENESIS.map)?.data?.[GENESIS.file];
  return genesisOf(parseJson(text ?? "null"), GENESIS.file);
}

/** Checks all blocks and the state, and that they descend from the genesis in `maps`. */
export async function checkChain(
  folder: string,
  maps: readonly ConfigMap[],
  onBlock?: Parameters<typeof verifyCopy>[2],
  part?: PartialChain,
): Promise<NewestBlock & { readonly diskBytes: number; readonly gap?: ChainGap | undefined }> {
  const path = join(folder, FILES.chain);
  const genesis = evmGenesis(genesisAmong(maps));
  if (part?.after && part.genesis !== toHex(genesisHashOf(genesis)))
    throw new MezoError("invalid", `Its chain begins with ${part.genesis}, which is not the block of ${GENESIS.map}.`);
  const checking = verifyPartialCopy(part?.open() ?? createReadStream(path), { after: part?.after, genesis, onBlock });
  const {
    number,
    hash,
    gap,
    diskBytes = 0,
  } = await checking.catch((cause: unknown) => {
    throw new MezoError("invalid", `${path} can't be restored: ${messageOf(cause)}`, { cause });
  });
  return { height: Number(number), hash: toHex(hash), diskBytes, ...(gap && { gap }) };
}
