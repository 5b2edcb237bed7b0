/** Saves the sequencers' and the signers' private keys before their volumes and Secrets are deleted. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import {
  type BackupContext,
  type BackupResult,
  copyOutput,
  readOutput,
  type SaveKeysOptions,
  volumePodOf,
  withPod,
} from "@coracle/backup";
import { replaceFile } from "@coracle/base/files";
import { addressOfKey, type Bytes, toChecksumAddress, toHex } from "@coracle/evm";
import { ifFound, resources } from "@coracle/kube";
import {
  CONTAINER,
  CUSTODY_FILE,
  CUSTODY_MAP,
  SEQUENCER_SECRET,
  SEQUENCER_VOLUME,
  SEQUENCERS,
  SIGNER_KEY_VOLUME,
  SIGNER_KEYS_SECRET,
  SIGNERS,
} from "../backup/context.ts";
import { MojaveError, messageOf } from "../errors.ts";
import { privateKeysIn } from "../leader/rotation.ts";
import { ownName } from "../names.ts";
import { configuredKey } from "../options/private-key.ts";
import { exportText, parseKey, type SignerKey } from "../signer/key.ts";
import { checkBackup } from "./check.ts";
import { isRunning, podsWithVolume, secretValues } from "./cluster.ts";
import { FORMER_CUSTODY_ANNOTATION } from "./custody.ts";

const USAGE_EXIT_CODE = 2;

/** Prints whether a signer has ever had a key, and the keys that `import-key` or a scrub has set aside. */
const KEY_FOLDER_SCRIPT = `
const { readdirSync, readFileSync } = require("node:fs");
const { dirname, join } = require("node:path");
const file = process.env.SIGNER_KEY_FILE;
const files = readdirSync(dirname(file)).map((name) => join(dirname(file), name));
const former = files.filter((each) => each.startsWith(file + ".replaced-") || each === file + ".recovered");
const hasKey = files.includes(file) || files.includes(file + ".check");
console.log(JSON.stringify({ hasKey, former: former.map((each) => readFileSync(each, "utf8")) }));`;

/** Rejects with `invalid` if a volume's keys can't be read. */
export async function saveKeys(
  context: BackupContext,
  { folder, contextFlag = "" }: SaveKeysOptions,
): Promise<BackupResult & { readonly files: readonly string[] }> {
  const { kube, namespace } = context;
  const settings = await kube.get(resources.configMaps, ownName(context, CUSTODY_MAP), { namespace }).catch(ifFound);
  const custody = settings?.data?.CUSTODY;
  const formerCustody = settings?.metadata?.annotations?.[FORMER_CUSTODY_ANNOTATION];
  const files = new Map<string, string>();
  for (const key of await sequencerKeys(context, folder))
    files.set(`sequencer-${toChecksumAddress(addressOfKey(key))}.key`, `${toHex(key)}\n`);
  const signers = await signerKeys(context);
  for (const [name, key] of signers) files.set(`${name}.key`, exportText(key, custody));
  if (custody) files.set(CUSTODY_FILE, `${custody}\n`);
  if (formerCustody) files.set(`${CUSTODY_FILE}-before-restore`, `${formerCustody}\n`);
  for (const [name, text] of files) await replaceFile(join(folder, name), text, { mode: 0o600 });
  const lines = [
    "A backup has the sequencers' key too. Without one: PRIVATE_KEY_FILE=sequencer-ACCOUNT.key mojave-sequencer rebuild",
    ...(signers.size > 0
      ? [
          `To put a signer's key back, run this and delete its pod: kubectl${contextFlag} exec -i -n ${namespace} POD -- mojave-signer import-key < POD.key`,
        ]
      : []),
  ];
  return { files: [...files.keys()], text: lines.join("\n") };
}

async function sequencerKeys(context: BackupContext, folder: string): Promise<readonly Bytes[]> {
  const keys = [
    parseKey((await secretValues(context, ownName(context, SEQUENCER_SECRET)))["private-key"] ?? "")?.privateKey,
  ];
  for (const pod of await podsWithVolume(context, SEQUENCER_VOLUME, SEQUENCERS))
    keys.push(...(await onVolume(context, SEQUENCER_VOLUME, pod, (name) => readSequencerKeys(context, name, folder))));
  return keys.filter((key) => key !== undefined);
}

async function readSequencerKeys(context: BackupContext, name: string, folder: string): Promise<readonly Bytes[]> {
  const target = { name, container: CONTAINER };
  const exported = await readOutput(context, target, ["mojave-sequencer", "export-keys"]);
  if (exported.code !== USAGE_EXIT_CODE)
    return succeeded(exported)
      .stdout.split("\n")
      .map((line) => configuredKey(line, {}))
      .filter((key) => key !== undefined);
  // Releases before 0.2.0 give their keys only as part of a backup.
  const file = join(folder, ".rollup");
  try {
    succeeded(await copyOutput(context, target, ["mojave-sequencer", "backup"], file));
    return privateKeysIn((await checkBackup(file)).records);
  } finally {
    await rm(file, { force: true });
  }
}

/** A signer's present key has the name of its pod. Its other keys have the start of their public key appended. */
async function signerKeys(context: BackupContext): Promise<ReadonlyMap<string, SignerKey>> {
  const keys = new Map<string, SignerKey>();
  const add = (pod: string, text: string) => {
    const key = parseKey(text);
    if (!key || keys.get(pod)?.publicKey === key.publicKey) return;
    keys.set(keys.has(pod) ? `${pod}-${key.publicKey.slice(0, 16)}` : pod, key);
  };
  for (const pod of await podsWithVolume(context, SIGNER_KEY_VOLUME, SIGNERS))
    for (const text of await onVolume(context, SIGNER_KEY_VOLUME, pod, (name) => readSignerKeys(context, name)))
      add(pod, text);
  for (const [pod, text] of Object.entries(await secretValues(context, ownName(context, SIGNER_KEYS_SECRET))))
    add(pod, text);
  return keys;
}

async function readSignerKeys(context: BackupContext, name: string): Promise<readonly string[]> {
  const run = async (...command: string[]) =>
    succeeded(await readOutput(context, { name, container: SIGNERS }, command)).stdout;
  const { hasKey, former } = JSON.parse(await run("node", "-e", KEY_FOLDER_SCRIPT));
  if (!hasKey) return former;
  // Unlike a copy of the file, this notices a damaged key.
  const present = await run("mojave-signer", "export-key");
  if (!parseKey(present)) throw new MojaveError("invalid", "export-key printed no key.");
  return [present, ...former];
}

function succeeded<T extends { readonly code: number; readonly stderr: string }>(result: T): T {
  if (result.code === 0) return result;
  throw new MojaveError("invalid", result.stderr.trim() || `The command ended with code ${result.code}.`);
}

/** Calls `read` with the name of a pod that has the volume: its own if that runs, or else a temporary one. */
async function onVolume<T>(
  context: BackupContext,
  volume: string,
  owner: string,
  read: (pod: string) => Promise<T>,
): Promise<T> {
  context.log(`reading the keys of ${owner}`);
  try {
    const pod = await context.kube.get(resources.pods, owner, { namespace: context.namespace }).catch(ifFound);
    if (pod && isRunning(pod)) return await read(owner);
    return await withPod(context, await readerPod(context, volume, owner, pod?.spec?.nodeName), read);
  } catch (cause) {
    throw new MojaveError("invalid", `The keys on the PVC ${volume}-${owner} can't be read: ${messageOf(cause)}`, {
      cause,
    });
  }
}

/** `nodeName` is where a pod that does not run still holds the volume. */
async function readerPod(context: BackupContext, volume: string, owner: string, nodeName: string | undefined) {
  const { kube, namespace } = context;
  const dash = owner.lastIndexOf("-");
  const set = structuredClone(await kube.get(resources.statefulSets, owner.slice(0, dash), { namespace }));
  const podSpec = set.spec?.template.spec;
  if (!set.spec || !podSpec) throw new MojaveError("config", "Its StatefulSet has no pod template.");
  // Nothing else is mounted: other volumes may be gone, and init containers would write.
  set.spec.volumeClaimTemplates = (set.spec.volumeClaimTemplates ?? []).filter(
    ({ metadata }) => metadata?.name === volume,
  );
  for (const container of podSpec.containers)
    container.volumeMounts = (container.volumeMounts ?? []).filter(({ name }) => name === volume);
  Object.assign(podSpec, { initContainers: [], volumes: [], nodeName });
  return volumePodOf(set, ownName(context, "mojave-save-keys"), Number(owner.slice(dash + 1)));
}
