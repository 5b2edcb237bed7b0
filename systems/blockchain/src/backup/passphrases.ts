/** Wallets that WALLET_PASSPHRASE has encrypted are lost with the Secret that has it, so it is saved with them. */
import type { BackupContext } from "@coracle/backup";
import { ifFound, ignoreExisting, mainContainer, resources } from "@coracle/kube";
import { ownName } from "../names.ts";
import { findMembers } from "./members.ts";

/** The one that the nodes read, which may be the user's own. */
async function secretNameOf(context: BackupContext): Promise<string> {
  const variable = (await findMembers(context))
    .flatMap(({ set }) => mainContainer(set.spec?.template)?.env ?? [])
    .find(({ name }) => name === "WALLET_PASSPHRASE");
  const reference = variable?.valueFrom?.secretKeyRef;
  return (reference?.key === "WALLET_PASSPHRASE" && reference.name) || ownName(context, "blockchain-secrets");
}

/** Values of a Secret, in base64. */
export type Passphrases = Readonly<Record<string, string>>;

export const passphrasesIn = (data: object = {}): Passphrases =>
  Object.fromEntries(
    Object.entries(data).filter(
      ([key, value]) => key.includes("WALLET_PASSPHRASE") && typeof value === "string" && value,
    ),
  );

export async function readPassphrases(context: BackupContext): Promise<Passphrases> {
  const { kube, namespace } = context;
  const name = await secretNameOf(context);
  return passphrasesIn((await kube.get(resources.secrets, name, { namespace }).catch(ifFound))?.data);
}

/** Never sets WALLET_PASSPHRASE itself: a node whose wallet has another one would not start. Resolves with notes. */
export async function keepPassphrases(context: BackupContext, saved: Passphrases): Promise<readonly string[]> {
  const { kube, namespace } = context;
  const name = await secretNameOf(context);
  const present = { ...(await readPassphrases(context)) };
  const notes: string[] = [];
  for (const value of Object.values(saved)) {
    if (Object.values(present).includes(value)) continue;
    let number = 1;
    while (`RESTORED_WALLET_PASSPHRASE_${number}` in present) number++;
    const key = `RESTORED_WALLET_PASSPHRASE_${number}`;
    present[key] = value;
    await kube.create(resources.secrets, { metadata: { name } }, { namespace }).catch(ignoreExisting);
    await kube.patch(resources.secrets, name, { data: { [key]: value } }, { namespace });
    notes.push(`Restored wallets may need the passphrase that is now ${key} in the Secret ${name}.`);
  }
  return notes;
}
