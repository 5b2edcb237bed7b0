/**
 * Kubernetes objects that differ in each installation, so that no manifest can contain them: the password for the
 * Bitcoin node's JSON-RPC, the signers' token, and for a new rollup their keys.
 */

import { randomBytes } from "node:crypto";
import { ifFound, ignoreExisting, type KubeClient, resources } from "@coracle/kube";
import { CUSTODY_MAP, SEQUENCERS, SIGNER_KEYS_SECRET, SIGNERS } from "./backup/context.ts";
import { custodyText, publicKeyOf } from "./custody/setting.ts";
import { NAMESPACE } from "./names.ts";

interface GeneratedObject {
  readonly apiVersion: "v1";
  readonly kind: "Namespace" | "Secret";
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly stringData?: Readonly<Record<string, string>>;
}

/**
 * `coracle up` creates only objects that the cluster does not have yet. So generating a new password each time does no
 * harm.
 */
export const makeObjects = async (): Promise<readonly GeneratedObject[]> => [
  { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } },
  {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "bitcoin-rpc", namespace: NAMESPACE },
    stringData: { password: randomBytes(32).toString("hex") },
  },
  {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "mojave-signer-token", namespace: NAMESPACE },
    stringData: { token: randomBytes(32).toString("hex") },
  },
];

const SIGNER_PODS = [0, 1, 2].map((ordinal) => `${SIGNERS}-${ordinal}`);
const THRESHOLD = 2;

/**
 * Gives a new rollup a vault of two of three signers. One that exists stays as it is. The keys are stored only in the
 * cluster, and the vault is made from what is stored: an earlier attempt may have created the Secret.
 */
export async function createDependent(kube: KubeClient, namespace = NAMESPACE): Promise<void> {
  if (await hasRollup(kube, namespace)) return;
  const stringData = Object.fromEntries(SIGNER_PODS.map((pod) => [pod, randomBytes(32).toString("hex")]));
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: SIGNER_KEYS_SECRET }, stringData } as const;
  await kube.create(resources.secrets, secret, { namespace }).catch(ignoreExisting);
  const { data: stored = {} } = await kube.get(resources.secrets, SIGNER_KEYS_SECRET, { namespace });
  const keys = SIGNER_PODS.map((pod) => publicKeyOf(Buffer.from(atob(stored[pod] ?? "").trim(), "hex")));
  const data = {
    CUSTODY: custodyText(0, THRESHOLD, keys),
    SIGNER_URLS: SIGNER_PODS.map((pod) => `http://${pod}.${SIGNERS}:3910`).join(),
  };
  const settings = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: CUSTODY_MAP }, data } as const;
  await kube.create(resources.configMaps, settings, { namespace }).catch(ignoreExisting);
}

/** `coracle down` leaves the claims. Signers with claims have keys of their own, which a new Secret would not replace. */
async function hasRollup(kube: KubeClient, namespace: string): Promise<boolean> {
  if (await kube.get(resources.statefulSets, SEQUENCERS, { namespace }).catch(ifFound)) return true;
  const { items } = await kube.list(resources.persistentVolumeClaims, { namespace });
  const ownClaim = new RegExp(`^(sequencer-datadir-${SEQUENCERS}|signer-(datadir|key)-${SIGNERS})-\\d+$`);
  return items.some(({ metadata }) => ownClaim.test(metadata?.name ?? ""));
}
