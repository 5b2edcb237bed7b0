/**
 * Volumes whose content comes from the API: ConfigMaps, Secrets, the downward API and tokens. Each can be a volume of
 * its own or a part of a `projected` volume.
 */
import type {
  ConfigMap,
  ConfigMapProjection,
  DownwardAPIProjection,
  KeyToPath,
  Secret,
  SecretProjection,
  ServiceAccountTokenProjection,
  Volume,
  VolumeProjection,
} from "kubernetes-types/core/v1.js";
import { containerNamed } from "../containers.ts";
import { fieldValue, resourceValue } from "../downward-api.ts";
import { ContainerError } from "../errors.ts";
import { safeRelativePath } from "./paths.ts";
import type { ProjectedFile, Projection, VolumeContext } from "./types.ts";

const NEVER = Number.POSITIVE_INFINITY;
const DEFAULT_MODE = 0o644;

/** The files of a volume whose content comes from the API. Undefined for other kinds of volumes. */
export async function project(volume: Volume, context: VolumeContext): Promise<Projection | undefined> {
  const { configMap, secret, downwardAPI, projected } = volume;
  if (configMap) return withoutExpiry(configMapFiles(configMap, configMap.defaultMode, context));
  if (secret) {
    const { secretName: name, ...rest } = secret;
    return withoutExpiry(secretFiles({ name, ...rest }, secret.defaultMode, context));
  }
  if (downwardAPI) return withoutExpiry(downwardFiles(downwardAPI, downwardAPI.defaultMode, context));
  if (!projected) return undefined;
  const parts: Projection[] = [];
  for (const source of projected.sources ?? []) parts.push(await projectSource(source, projected.defaultMode, context));
  return {
    files: new Map(parts.flatMap(({ files }) => [...files])),
    refreshAt: Math.min(NEVER, ...parts.map(({ refreshAt }) => refreshAt)),
  };
}

const withoutExpiry = (files: ReadonlyMap<string, ProjectedFile>): Projection => ({ files, refreshAt: NEVER });

async function projectSource(
  source: VolumeProjection,
  mode: number | undefined,
  context: VolumeContext,
): Promise<Projection> {
  const { configMap, secret, downwardAPI, serviceAccountToken } = source;
  if (configMap) return withoutExpiry(configMapFiles(configMap, mode, context));
  if (secret) return withoutExpiry(secretFiles(secret, mode, context));
  if (downwardAPI) return withoutExpiry(downwardFiles(downwardAPI, mode, context));
  if (serviceAccountToken) return await tokenFile(serviceAccountToken, mode, context);
  const [kind] = Object.keys(source);
  if (kind === undefined) return withoutExpiry(new Map());
  throw new ContainerError("FailedMount", `projections of ${kind} are not supported on this cluster`);
}

/**
 * This config map contains the cluster's CA and exists in every namespace. Pods must not have to wait until its
 * controller has written it.
 */
const ROOT_CA_MAP = "kube-root-ca.crt";

function configMapFiles(source: ConfigMapProjection, mode: number | undefined, { pod, sources }: VolumeContext) {
  const { name = "", items, optional } = source;
  const namespace = pod.metadata?.namespace ?? "";
  const fallback: ConfigMap | undefined = name === ROOT_CA_MAP ? { data: { "ca.crt": sources.caPem } } : undefined;
  const found = sources.configMap(namespace, name) ?? fallback;
  if (found === undefined && !optional) throw new ContainerError("FailedMount", `configmap "${name}" not found`);
  const contents = new Map<string, Buffer | string>([
    ...Object.entries(found?.data ?? {}),
    ...Object.entries(found?.binaryData ?? {}).map(([key, value]) => [key, Buffer.from(value, "base64")] as const),
  ]);
  return keyFiles(contents, items, mode, optional, `configmap references non-existent config key`);
}

function secretFiles(source: SecretProjection, mode: number | undefined, { pod, sources }: VolumeContext) {
  const { name = "", items, optional } = source;
  const found: Secret | undefined = sources.secret(pod.metadata?.namespace ?? "", name);
  if (found === undefined && !optional) throw new ContainerError("FailedMount", `secret "${name}" not found`);
  const contents = new Map(
    Object.entries(found?.data ?? {}).map(([key, value]) => [key, Buffer.from(value, "base64")]),
  );
  return keyFiles(contents, items, mode, optional, `references non-existent secret key`);
}

function keyFiles(
  contents: ReadonlyMap<string, Buffer | string>,
  items: readonly KeyToPath[] | undefined,
  mode: number | undefined,
  optional: boolean | undefined,
  missingKeyMessage: string,
): Map<string, ProjectedFile> {
  const wanted: readonly KeyToPath[] = items?.length ? items : [...contents.keys()].map((key) => ({ key, path: key }));
  const files = new Map<string, ProjectedFile>();
  for (const { key, path, mode: itemMode } of wanted) {
    const content = contents.get(key);
    if (content !== undefined)
      files.set(safeRelativePath(path, "path"), { content, mode: itemMode ?? mode ?? DEFAULT_MODE });
    else if (!optional) throw new ContainerError("FailedMount", `${missingKeyMessage}: ${key}`);
  }
  return files;
}

function downwardFiles({ items = [] }: DownwardAPIProjection, mode: number | undefined, context: VolumeContext) {
  const { pod, addresses, sources } = context;
  const files = new Map<string, ProjectedFile>();
  for (const { path, fieldRef, resourceFieldRef, mode: itemMode } of items) {
    const content = fieldRef
      ? fieldValue(pod, fieldRef.fieldPath, addresses)
      : resourceFieldRef
        ? resourceValue(containerNamed(pod, resourceFieldRef.containerName ?? ""), resourceFieldRef, sources.node)
        : "";
    files.set(safeRelativePath(path, "path"), { content, mode: itemMode ?? mode ?? DEFAULT_MODE });
  }
  return files;
}

const DEFAULT_TOKEN_SECONDS = 3600;

/** As in Kubernetes, a token is renewed when a fifth of its lifetime is left. */
const RENEW_AFTER = 0.8;

async function tokenFile(
  { audience, expirationSeconds = DEFAULT_TOKEN_SECONDS, path }: ServiceAccountTokenProjection,
  mode: number | undefined,
  { pod, sources, now }: VolumeContext,
): Promise<Projection> {
  const { token, expiresAt } = await sources.token(pod, audience, expirationSeconds);
  const lifeMs = new Date(expiresAt).getTime() - now;
  const file = { content: token, mode: mode ?? DEFAULT_MODE };
  return {
    files: new Map([[safeRelativePath(path, "path"), file]]),
    refreshAt: now + Math.max(lifeMs, 1000) * RENEW_AFTER,
  };
}
