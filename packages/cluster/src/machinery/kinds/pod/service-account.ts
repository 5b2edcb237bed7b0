/**
 * The ServiceAccount admission plug-in: every pod runs as a service account, with its token mounted unless that is
 * turned off.
 */
import { items } from "../../defaulting.ts";
import { randomSuffix } from "../../names.ts";
import { forbiddenObject } from "../../resources/errors.ts";
import type { WriteContext } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";

export const TOKEN_MOUNT_PATH = "/var/run/secrets/kubernetes.io/serviceaccount";
const TOKEN_SECONDS = 3607;
const pods = { group: "", plural: "pods" };

export function admitServiceAccount(pod: ApiObject, context: WriteContext): void {
  const { spec } = pod;
  spec.serviceAccountName ??= "default";
  spec.serviceAccount = spec.serviceAccountName;
  const account = requireAccount(pod, context);
  if (spec.automountServiceAccountToken ?? account.automountServiceAccountToken ?? true) mountToken(spec);
  if (items(spec.imagePullSecrets).length === 0 && account.imagePullSecrets?.length)
    spec.imagePullSecrets = account.imagePullSecrets;
}

function requireAccount(pod: ApiObject, context: WriteContext): ApiObject {
  const { name = "", namespace = "" } = pod.metadata ?? {};
  const wanted: string = pod.spec.serviceAccountName;
  const account = context.latest("serviceaccounts", namespace, wanted);
  if (account) return account;
  const why = `error looking up service account ${namespace}/${wanted}: serviceaccount ${JSON.stringify(wanted)} not found`;
  throw forbiddenObject(pods, name, why);
}

function mountToken(spec: ApiObject): void {
  const containers = [...items(spec.initContainers), ...items(spec.containers)];
  const needing = containers.filter(
    ({ volumeMounts }) => !items(volumeMounts).some(({ mountPath }) => mountPath === TOKEN_MOUNT_PATH),
  );
  if (needing.length === 0) return;
  const name = ensureTokenVolume(spec);
  for (const container of needing)
    container.volumeMounts = [...items(container.volumeMounts), { name, readOnly: true, mountPath: TOKEN_MOUNT_PATH }];
}

/** The name of the token volume that the pod already has, or a new name. */
function ensureTokenVolume(spec: ApiObject): string {
  const present = items(spec.volumes).find(
    ({ name, projected }) => projected && String(name).startsWith(VOLUME_PREFIX),
  );
  if (present) return present.name;
  const name = VOLUME_PREFIX + randomSuffix();
  spec.volumes = [...items(spec.volumes), tokenVolume(name)];
  return name;
}

const VOLUME_PREFIX = "kube-api-access-";

const tokenVolume = (name: string) => ({
  name,
  projected: {
    defaultMode: 0o644,
    sources: [
      { serviceAccountToken: { expirationSeconds: TOKEN_SECONDS, path: "token" } },
      { configMap: { name: "kube-root-ca.crt", items: [{ key: "ca.crt", path: "ca.crt" }] } },
      {
        downwardAPI: {
          items: [{ path: "namespace", fieldRef: { apiVersion: "v1", fieldPath: "metadata.namespace" } }],
        },
      },
    ],
  },
});
