/**
 * Gives a system's manifests the names that its chart gives an installation: those of the objects, the references between
 * them, and the labels by which they select pods. Settings stay, so the result finds objects but does not serve. Pure.
 */
import { type Installation, nameIn } from "@coracle/kube";
import type { Manifest } from "../objects/manifests.ts";

const LABELS = ["app", "component"];
const NAME_FIELDS = new Set([
  ...LABELS,
  "serviceName",
  "serviceAccountName",
  "secretName",
  "claimName",
  "resourceNames",
]);
/** Kubernetes puts this ConfigMap into every namespace. */
const CLUSTER_CA = "kube-root-ca.crt";
/** The fields whose `name` is that of an object, and not of a container, port or volume. */
const REFERENCES = /^(configMap|secret|service|subjects|\w+Ref)$/;

export function renameManifest(installation: Installation, object: Manifest): Manifest {
  const rename = <T>(value: T, field: string, parent: string): T => {
    if (Array.isArray(value)) return value.map((each) => rename(each, field, parent)) as T;
    if (typeof value === "object" && value !== null)
      return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, rename(each, key, field)])) as T;
    const isName = NAME_FIELDS.has(field) || (field === "name" && REFERENCES.test(parent));
    return typeof value === "string" && isName && value !== CLUSTER_CA ? (nameIn(installation, value) as T) : value;
  };
  if (object.kind === "Namespace") return object;
  const renamed = rename(object, "", "");
  return { ...renamed, metadata: { ...renamed.metadata, name: nameIn(installation, object.metadata.name) } };
}

const renameLabel = (installation: Installation, key: string, value: string): string =>
  LABELS.includes(key) ? nameIn(installation, value) : value;

export const renameLabels = (installation: Installation, labels: Readonly<Record<string, string>>) =>
  Object.fromEntries(Object.entries(labels).map(([key, value]) => [key, renameLabel(installation, key, value)]));

export const renameSelector = (installation: Installation, selector: string): string =>
  selector.replace(/([^,=]+)=([^,=]+)/g, (_, key, value) => `${key}=${renameLabel(installation, key, value)}`);

/** In a suggested kubectl command, the name of a Secret follows its kind, and any other follows the namespace. */
export const renameHint = (installation: Installation, line: string): string =>
  line.replace(/(?<=get secret |-n \{namespace\} (?:svc\/)?)[a-z][-a-z0-9]*(?= |$)/g, (name) =>
    nameIn(installation, name),
  );
