/**
 * Preserves what a restore would overwrite, and what is recorded nowhere else: keys that differ from the backup's, and
 * the "settled" withdrawals, which the operator has paid on Ethereum by hand and listed in app.toml.
 */
import { isDeepStrictEqual } from "node:util";
import type { BackupContext } from "@coracle/backup";
import { isKubeError, nameOf, resources } from "@coracle/kube";
import type { ConfigMap, Secret } from "kubernetes-types/core/v1.js";
import { settledOf } from "../bridge/settled.ts";
import { ownName } from "../names.ts";
import { withValue } from "../toml/edit.ts";
import { flatKeys } from "../toml/parse.ts";
import { list } from "../toml/spec.ts";
import { SIDECAR_SECRET } from "./context.ts";
import { spareStemOf } from "./keys.ts";

const APP_TOML = "app.toml";
const SETTLED_KEY = "bridge.settled-withdrawals";

/** Copies each Secret in which `saved` would replace a value. Returns what the operator must know, if it copied any. */
export async function preserveSecrets(context: BackupContext, saved: readonly Secret[]): Promise<string | undefined> {
  if (saved.length === 0) return undefined;
  const { items } = await context.kube.list(resources.secrets, { namespace: context.namespace });
  const copies: string[] = [];
  for (const secret of saved) {
    const present = items.find((entry) => nameOf(entry) === nameOf(secret))?.data ?? {};
    if (Object.entries(secret.data ?? {}).every(([key, value]) => (present[key] ?? value) === value)) continue;
    const copy = await createCopy(context, nameOf(secret), present);
    // Logged at once, because the restore may fail, and the next one then finds no difference.
    context.log(`the keys of ${nameOf(secret)} are not the backup's: keeping them in the Secret ${copy}`);
    copies.push(copy);
  }
  if (copies.length === 0) return undefined;
  return `The backup's keys have replaced others, which are now in these Secrets: ${copies.join(", ")}. Keep them if the bridge's contract knows their accounts. Any mnemonic.txt that was generated with them, such as the faucet's, belongs to the replaced chain.`;
}

/**
 * Brings back the Secrets that nothing may use without being asked: with the backup's sidecar, a rehearsal beside
 * production would reach the real bridge. Returns what the operator must know.
 */
export async function putSpareSecrets(context: BackupContext, saved: readonly Secret[]): Promise<readonly string[]> {
  const notes: string[] = [];
  for (const secret of saved) {
    const { items } = await context.kube.list(resources.secrets, { namespace: context.namespace });
    const name = nameOf(secret);
    const copies = items
      .filter((other) => spareStemOf(nameOf(other)) === spareStemOf(name) && isDeepStrictEqual(other.data, secret.data))
      .map(nameOf);
    if (copies.includes(name)) continue;
    const copy = copies[0] ?? (await createCopy(context, name, secret.data ?? {}));
    if (name === ownName(context, SIDECAR_SECRET))
      notes.push(`The sidecar keeps its settings. The backup's are in the Secret ${copy}.`);
    else notes.push(`The backup's ${name} is in the Secret ${copy}.`);
  }
  return notes;
}

/** The copy has no labels, annotations or owners, so nothing uses or deletes it. Returns its name. */
async function createCopy(context: BackupContext, original: string, data: Record<string, string>): Promise<string> {
  for (let number = 1; ; number++) {
    const name = `${spareStemOf(original)}-${number}`;
    try {
      const copy: Secret = { apiVersion: "v1", kind: "Secret", metadata: { name }, data };
      await context.kube.create(resources.secrets, copy, { namespace: context.namespace });
      return name;
    } catch (error) {
      if (!isKubeError(error, "already-exists")) throw error;
      const existing = await context.kube.get(resources.secrets, name, { namespace: context.namespace });
      if (isDeepStrictEqual(existing.data, data)) return name;
    }
  }
}

/** Adds the settled withdrawals of the `present` settings to the `saved` ones. `note` is for the operator. */
export function mergeSettledWithdrawals(
  saved: ConfigMap,
  present: ConfigMap | undefined,
): { readonly map: ConfigMap; readonly note?: string } {
  const [savedText, presentText] = [saved.data?.[APP_TOML], present?.data?.[APP_TOML]];
  if (savedText === undefined || presentText === undefined || savedText === presentText) return { map: saved };
  const savedEntries = settledIn(savedText) ?? [];
  const entries = settledIn(presentText);
  // A restore must be able to replace damaged settings. Then anything that looks like an entry is only reported.
  const added = (entries ?? presentText.toLowerCase().match(/\d+:0x\w+:\d+/g) ?? []).filter(
    (entry) => !savedEntries.includes(entry),
  );
  if (added.length === 0) return { map: saved };
  if (!entries)
    return {
      map: saved,
      note: `The replaced ${APP_TOML} was damaged. Add those of its entries that you have paid to ${SETTLED_KEY} again: ${added.join(", ")}.`,
    };
  const text = withValue(savedText, SETTLED_KEY, [...savedEntries, ...added], `the backup's ${APP_TOML}`);
  return {
    map: { ...saved, data: { ...saved.data, [APP_TOML]: text } },
    note: `${SETTLED_KEY} keeps the entries that were made after the backup: ${added.join(", ")}.`,
  };
}

/** Returns undefined if the text or an entry is damaged. */
function settledIn(text: string): readonly string[] | undefined {
  try {
    const entries = list([], "").read(flatKeys(text, APP_TOML).get(SETTLED_KEY) ?? []);
    return entries && [...settledOf(entries)];
  } catch {
    return undefined;
  }
}
