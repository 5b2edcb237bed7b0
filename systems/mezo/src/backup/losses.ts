/** What a restore or a deletion would destroy. */
import {
  type BackupContext,
  type DestructiveAction,
  type Loss,
  type RestoreOptions,
  requireRoom,
} from "@coracle/backup";
import { nameOf, resources } from "@coracle/kube";
import { MezoError } from "../errors.ts";
import { hasBridge } from "../genesis/consensus-start.ts";
import { ownName } from "../names.ts";
import { CONTAINER, GENESIS, HOME, readConfigMap, selectedSets, validatorSets } from "./context.ts";
import { checkChain, genesisAmong, readSavedObjects } from "./folder.ts";
import { historiesOf, onlyCopyOf } from "./histories.ts";
import { readKeySecrets } from "./keys.ts";

const TEST_ETHEREUM_POD = "ethereum-0";

export async function findLosses(context: BackupContext, action: DestructiveAction): Promise<readonly Loss[]> {
  if (action.kind === "restore") return lossesOfRestore(context, action);
  return action.pods ? lossesOfPods(context, action.pods) : lossesOfAll(context);
}

const genesisMap = (context: BackupContext) => readConfigMap(context, GENESIS.map);

async function heightOf(context: BackupContext): Promise<number | undefined> {
  const heights = (await historiesOf(context)).map(({ height }) => height);
  return heights.length > 0 ? Math.max(...heights) : undefined;
}

async function lossesOfRestore(context: BackupContext, options: RestoreOptions): Promise<Loss[]> {
  const { folder, only, shard } = options;
  if (shard !== undefined) throw new MezoError("usage", "mezo has no shards.");
  const { configMaps } = await readSavedObjects(folder);
  const pods = (await selectedSets(context, only)).map((set) => `${nameOf(set)}-0`);
  context.log("checking the backup");
  // A single validator keeps the genesis that is here.
  const saved = await checkChain(folder, only === undefined ? configMaps : [await genesisMap(context)]);
  const homes = pods.map((name) => ({ pod: { name, container: CONTAINER }, dir: `${HOME}/data` }));
  await requireRoom(context, homes, saved.diskBytes, options);
  if (only !== undefined) return lossesOfPods(context, pods);
  const height = await heightOf(context);
  const sentences = [
    `${height === undefined ? "No validator answers" : `The chain is at block ${height}`}; this backup ends at ${saved.height}.`,
    "Blocks that it lacks are lost, with their payments.",
  ];
  if (hasBridge(genesisAmong(configMaps)))
    sentences.push("BTC that was withdrawn in them comes back, and the bridge is short of as much tBTC.");
  return [{ kind: "data", text: sentences.join(" ") }];
}

async function lossesOfAll(context: BackupContext): Promise<readonly Loss[]> {
  const { items } = await context.kube.list(resources.persistentVolumeClaims, { namespace: context.namespace });
  const height = await heightOf(context);
  const secrets = (await readKeySecrets(context)).map(nameOf);
  const sets = [...(await validatorSets(context)).map(nameOf), `${ownName(context, "mezo-node")}-\\d+`];
  const ownClaim = new RegExp(`^mezo-node-data-(${sets.join("|")})-0$`);
  const losses: Loss[] = [];
  if (height !== undefined || items.some((claim) => ownClaim.test(nameOf(claim))))
    losses.push({ kind: "data", text: `All copies of the chain${height ? `, up to block ${height},` : ""} are lost.` });
  if (secrets.length > 0)
    losses.push({
      kind: "keys",
      text: `The keys in these Secrets may hold coins, and the bridge needs them: ${secrets.join(", ")}.`,
    });
  return losses;
}

/** Keys are in Secrets, so a volume has none. */
async function lossesOfPods(context: BackupContext, pods: readonly string[]): Promise<Loss[]> {
  const validators = (await validatorSets(context)).map((set) => `${nameOf(set)}-0`);
  // The others are asked later, so that new blocks do not make them look behind.
  const lost = await historiesOf(context, (pod) => pods.includes(pod));
  const kept = await historiesOf(context, (pod) => !pods.includes(pod));
  const firstBlock = await genesisMap(context)
    .then((map) => genesisAmong([map]).app_state.evm.state?.height ?? 0)
    .catch(() => 0);
  return pods.flatMap((pod): Loss[] => {
    if (pod === ownName(context, TEST_ETHEREUM_POD))
      return [{ kind: "data", text: `${pod} has the only copy of the test Ethereum, with the bridge's contract.` }];
    const own = lost.find((history) => history.pod === pod);
    const what = validators.includes(pod) && onlyCopyOf(own, kept, firstBlock);
    return what
      ? [{ kind: "data", text: `${pod} may have the only copy of ${what}: no other ready validator shows them.` }]
      : [];
  });
}
