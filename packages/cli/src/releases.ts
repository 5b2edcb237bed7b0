/** Which releases the pods of a built-in system run, judged by the tags of their images. */
import { nameOf } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod, PodSpec } from "kubernetes-types/core/v1.js";
import { getCurrent, ofKind, podsOf, type SystemDeployment } from "./deployment/deployment.ts";
import { CliError } from "./errors.ts";
import { ignoring } from "./objects/objects.ts";

export interface Release {
  /** Such as `0.2.0`. For an image without a tag, its digest or `latest`. */
  readonly tag: string;
  readonly pods: readonly string[];
}

/** `name` is without registry and owner, which differ on a mirror. */
export function parseImage(image = ""): { readonly name: string; readonly tag: string } {
  const [, name = "", tag, digest] = /^([^:@]*)(?::([^@]+))?(?:@(.+))?$/.exec(image.replace(/.*\//, "")) ?? [];
  return { name, tag: tag ?? digest ?? "latest" };
}

/** Leaves out other makers' images, such as Redis and sidecars. */
const tagsOf = (system: string, spec: PodSpec | undefined): string[] =>
  (spec?.containers ?? []).flatMap(({ image }) => {
    const { name, tag } = parseImage(image);
    return name.startsWith(system) ? tag : [];
  });

export function releasesOf(system: string, pods: readonly Pod[]): Release[] {
  const tags = [...new Set(pods.flatMap(({ spec }) => tagsOf(system, spec)))].sort();
  return tags.map((tag) => ({ tag, pods: pods.filter(({ spec }) => tagsOf(system, spec).includes(tag)).map(nameOf) }));
}

/** Tags such as `latest` and `1` name no release. */
const versionIn = (tag: string): string | undefined => /^v?(\d+\.\d+\.\d+)/.exec(tag)?.[1];

export function releaseLine(releases: readonly Release[]): string {
  const names = releases.map(({ tag }) => (versionIn(tag) ? tag : `unknown (image tag ${tag})`));
  if (releases.length === 1) return `Release: ${names[0]}`;
  return `Release: mixed: ${releases.map(({ pods }, i) => `${names[i]} on ${pods.join(", ")}`).join("; ")}`;
}

export function isNewer(tag: string, than: string): boolean {
  const [a, b] = [versionIn(tag), versionIn(than)];
  return a !== undefined && b !== undefined && a.localeCompare(b, "en", { numeric: true }) > 0;
}

/** Rejects if a pod or a workload, which may have no pods now, has a newer release than the manifests. */
export async function refuseDowngrade(deployment: SystemDeployment): Promise<void> {
  const { name, bin } = deployment.system;
  const workloads = ofKind(deployment, "StatefulSet", "Deployment");
  const [planned] = workloads.flatMap(({ object }) => tagsOf(name, (object as StatefulSet).spec?.template?.spec));
  if (bin === undefined || planned === undefined) return;
  const installed = await Promise.all(
    workloads.map((item) => getCurrent<StatefulSet>(deployment, item).catch(ignoring("not-found"))),
  );
  const newer = [...installed.map((set) => set?.spec?.template), ...(await podsOf(deployment))]
    .flatMap((pod) => tagsOf(name, pod?.spec))
    .find((tag) => isNewer(tag, planned));
  if (newer === undefined) return;
  throw new CliError(
    `${name} runs release ${newer}, whose data ${planned} may not understand. Nothing was changed. Use coracle ${newer} or later; its docs/reference/upgrade-notes.md says whether and how to go back.`,
  );
}
