/** A user's Helm chart, as `helm template` renders it. */
import { basename } from "node:path";
import { ifFound, type KubeClient, resources } from "@coracle/kube";
import type { Secret } from "kubernetes-types/core/v1.js";
import { usageError } from "../errors.ts";
import type { ScopedClient } from "../namespaces/choose.ts";
import { type Manifest, parseManifests } from "../objects/manifests.ts";
import { render } from "../objects/render.ts";

export interface Chart {
  /** A folder or an archive. */
  readonly path: string;
  readonly release?: string | undefined;
  /** Helm's own `--values=` and `--set=`. */
  readonly valueFlags: readonly string[];
  /** Set if the objects are to be applied. Only then do they include `crds/`, which Helm never deletes either. */
  readonly isApplied?: boolean;
}

const MAX_RELEASE_LENGTH = 53;

/** By default, the release is named after the chart's folder, or its archive without the version. */
export const releaseNameOf = ({ path, release }: Chart, flag: string | undefined): string =>
  flag ??
  release ??
  (basename(path)
    .replace(/(-v?\d+\.\d.*)?\.tgz$/, "")
    .toLowerCase()
    .slice(0, MAX_RELEASE_LENGTH)
    .match(/[a-z0-9]+/g)
    ?.join("-") ||
    "release");

export async function chartObjects(kube: ScopedClient, chart: Chart, namespace: string): Promise<Manifest[]> {
  const flags = [`--namespace=${namespace}`, ...(await capabilityFlags(kube))];
  const renderOnce = () => renderChart({ ...chart, release: releaseNameOf(chart, kube.flagRelease) }, flags);
  const objects = await renderOnce();
  if (!chart.isApplied || !objects.some(isSecret)) return objects;
  const again = (await renderOnce()).filter(isSecret);
  return Promise.all(objects.map((each) => (isSecret(each) ? keepGenerated(kube, namespace, each, again) : each)));
}

export async function renderChart(chart: Chart, flags: readonly string[] = []): Promise<Manifest[]> {
  const { path, valueFlags, isApplied } = chart;
  const all = [...flags, ...valueFlags, ...(isApplied ? ["--include-crds"] : []), "--skip-tests"];
  const text = await render("helm", path, ["template", ...all, "--", releaseNameOf(chart, undefined), path]);
  const objects = parseManifests(path, text).filter(isInstalled);
  if (objects.length === 0) throw usageError(`${path} has no Kubernetes objects with these values.`);
  return objects;
}

async function capabilityFlags(kube: KubeClient): Promise<string[]> {
  const [{ gitVersion }, { groups }] = await Promise.all([
    kube.raw<{ gitVersion: string }>({ method: "GET", path: "/version" }),
    kube.raw<{ groups: { versions: { groupVersion: string }[] }[] }>({ method: "GET", path: "/apis" }),
  ]);
  const apis = groups.flatMap(({ versions }) => versions.map(({ groupVersion }) => groupVersion));
  return [`--kube-version=${gitVersion}`, `--api-versions=${apis.join(",")}`];
}

/** A hook for a deletion or a rollback may well destroy data. */
const isInstalled = ({ metadata }: Manifest): boolean =>
  metadata.annotations?.["helm.sh/hook"]?.includes("-install") ?? true;

const isSecret = ({ kind }: Manifest): boolean => kind === "Secret";

/**
 * Charts keep a random password with `lookup`, which finds nothing in `helm template`. A new one would lock the service
 * out of its data. So a value that differs between two renderings stays as the cluster has it.
 */
async function keepGenerated(kube: KubeClient, fallback: string, secret: Manifest, again: readonly Manifest[]) {
  const { name, namespace = fallback } = secret.metadata;
  const current = await kube.get(resources.secrets, name, { namespace }).catch(ifFound);
  const other = dataOf(again.find(({ metadata }) => metadata.name === name) ?? secret);
  const data = dataOf(secret);
  for (const [key, value] of Object.entries(data)) if (value !== other[key]) data[key] = current?.data?.[key] ?? value;
  return { ...secret, stringData: undefined, data };
}

function dataOf(secret: Manifest): Record<string, string> {
  const { data, stringData } = secret as Secret;
  const encode = (text: unknown) => (typeof text === "string" ? Buffer.from(text).toString("base64") : text);
  const encoded = Object.entries(stringData ?? {}).map(([key, text]) => [key, encode(text)]);
  return { ...data, ...Object.fromEntries(encoded) };
}
