/**
 * Restores `CUSTODY`, the setting that lists the bridge's multisig addresses (vaults). The cluster's value may be
 * another rollup's, since `coracle up` creates a new vault. No key is touched, and a replaced value is printed.
 */
import { join } from "node:path";
import {
  type BackupContext,
  isInRestore,
  readOutput,
  resumeWorkload,
  stopWorkload,
  type Workload,
  waitFor,
} from "@coracle/backup";
import { readText } from "@coracle/base/text";
import { ifFound, nameOf, resources } from "@coracle/kube";
import { CUSTODY_FILE, CUSTODY_MAP, SIGNERS } from "../backup/context.ts";
import type { RecordedVaults } from "../custody/record.ts";
import { scriptsOf } from "../custody/setting.ts";
import { codeOf, MojaveError } from "../errors.ts";
import { ownName } from "../names.ts";
import { runningPods } from "./cluster.ts";

const claims = resources.persistentVolumeClaims;
export const FORMER_CUSTODY_ANNOTATION = "coracle.dev/custody-before-restore";
const RESTART_ADVICE = "then restart the signers and the sequencers";
const IMPORT_KEYS_ADVICE =
  "Withdrawals wait until the signers have the keys of this vault. Put each back with mojave-signer import-key, and delete its pod.";

/** Undefined if the folder has no such file. Rejects with `invalid` if the file is not a `CUSTODY`. */
export async function savedCustody(folder: string): Promise<string | undefined> {
  const file = join(folder, CUSTODY_FILE);
  const text = await readText(file).catch((error: unknown) => {
    if (codeOf(error) !== "ENOENT") throw error;
  });
  if (typeof text !== "string") return undefined;
  if (scriptsOf(text).length > 0) return text.trim();
  throw new MojaveError("invalid", `${file} must have the text of CUSTODY. Nothing was changed.`);
}

/** Call it while the sequencers are stopped. Resolves with the lines that the operator must read. */
export async function restoreCustody(
  context: BackupContext,
  saved: string | undefined,
  recorded: Partial<RecordedVaults> = {},
): Promise<readonly string[]> {
  const { kube, namespace } = context;
  const settings = await kube.get(resources.configMaps, ownName(context, CUSTODY_MAP), { namespace }).catch(ifFound);
  const { CUSTODY: current, SIGNER_URLS: urls } = settings?.data ?? {};
  // A rollup is identified by its first vault's script.
  const firstScript = recorded.firstScript ?? scriptsOf(saved)[0] ?? recorded.keyScript;
  const isOfThisRollup = (text: string | undefined) => firstScript !== undefined && scriptsOf(text)[0] === firstScript;
  // Vaults are only appended, and the coins may have moved since the backup. So the longest list is right.
  const [rollupCustody] = [current, saved, recorded.custody]
    .filter(isOfThisRollup)
    .toSorted((a, b) => scriptsOf(b).length - scriptsOf(a).length);
  // Sequencers don't start with CUSTODY but no SIGNER_URLS.
  const next = urls || rollupCustody === current ? rollupCustody : undefined;
  const object = await kube.get(resources.statefulSets, ownName(context, SIGNERS), { namespace }).catch(ifFound);
  const signers = object && ({ kind: resources.statefulSets, object } as Workload);
  const isChanged = next !== current;
  const formerNotes =
    isChanged && current ? [`CUSTODY was "${current}". Keep this text if its vault holds coins.`] : [];
  if (isChanged) {
    for (const line of formerNotes) context.log(line);
    if (signers) await stopWorkload(context, signers);
    if (current && !isOfThisRollup(current)) await removeSignerData(context);
    const change = {
      metadata: { annotations: { [FORMER_CUSTODY_ANNOTATION]: current ?? null } },
      data: { CUSTODY: next ?? null },
    };
    await kube.patch(resources.configMaps, ownName(context, CUSTODY_MAP), change, { namespace });
  }
  const wasInterrupted = signers !== undefined && isInRestore(signers);
  if (signers && (isChanged || wasInterrupted)) await resumeWorkload(context, signers);
  const hasSigners = firstScript !== recorded.keyScript;
  return [
    ...formerNotes,
    ...(saved && !isOfThisRollup(saved)
      ? [`The file ${CUSTODY_FILE} was not used: this rollup began with another vault.`]
      : []),
    ...adviceFor(ownName(context, CUSTODY_MAP), {
      rollupCustody,
      next,
      hasSigners,
      isChanged: isChanged || wasInterrupted,
    }),
    ...(next && !isChanged && !wasInterrupted ? await lostKeyAdvice(context, next) : []),
  ];
}

/** Signers that have lost their volumes run with new keys, while `CUSTODY` is still right. */
async function lostKeyAdvice(context: BackupContext, custody: string): Promise<readonly string[]> {
  const names: string[] = [];
  for (const name of (await runningPods(context, SIGNERS)).map(nameOf)) {
    const answer = await readOutput(context, { name, container: SIGNERS }, ["mojave-signer", "key"]).catch(
      () => undefined,
    );
    if (answer?.code === 0 && !custody.toLowerCase().includes(answer.stdout.trim())) names.push(name);
  }
  return names.length > 0 ? [`These signers have no key of CUSTODY: ${names.join(", ")}.`, IMPORT_KEYS_ADVICE] : [];
}

interface Outcome {
  /** The rollup's `CUSTODY`, if it is known. */
  readonly rollupCustody: string | undefined;
  /** What the ConfigMap has now. */
  readonly next: string | undefined;
  /** Whether the bridge began with a vault of signers. */
  readonly hasSigners: boolean;
  readonly isChanged: boolean;
}

function adviceFor(configMap: string, { rollupCustody, next, hasSigners, isChanged }: Outcome): readonly string[] {
  if (next) return isChanged ? [`CUSTODY in the ConfigMap ${configMap} is now "${next}".`, IMPORT_KEYS_ADVICE] : [];
  if (rollupCustody)
    return [
      `Set SIGNER_URLS and CUSTODY="${rollupCustody}" in the ConfigMap ${configMap}, ${RESTART_ADVICE}.`,
      IMPORT_KEYS_ADVICE,
    ];
  const howToSet = `set CUSTODY in the ConfigMap ${configMap} to the text that you kept with their keys, ${RESTART_ADVICE}.`;
  if (hasSigners)
    return [`Signers hold this rollup's coins. The bridge waits until you ${howToSet}`, IMPORT_KEYS_ADVICE];
  if (!isChanged) return [];
  return [
    `The backup has no CUSTODY, so it is gone from the ConfigMap ${configMap}: the sequencers' key holds the coins.`,
    `If they have moved to signers, which a rebuilt folder does not show, ${howToSet}`,
  ];
}

/** Deletes the signers' chain data, which is another rollup's. They then derive this rollup from Bitcoin. */
async function removeSignerData(context: BackupContext): Promise<void> {
  const { kube, namespace } = context;
  // Their keys are on other claims.
  const pattern = new RegExp(`^signer-datadir-${ownName(context, SIGNERS)}-\\d+$`);
  const names = async () =>
    (await kube.list(claims, { namespace })).items.map(nameOf).filter((name) => pattern.test(name));
  for (const name of await names()) await kube.delete(claims, name, { namespace }).catch(ifFound);
  await waitFor(context, "the signers' data to be gone", async () => (await names()).length === 0);
}
