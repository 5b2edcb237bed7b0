/** Tells what a user's folder holds. */
import { readdir } from "node:fs/promises";

/** Node.js project files that may lie beside the manifests, for a drill's settings or module. They are skipped. */
const NODE_PROJECT_FILES = /^(package(-lock)?\.json|tsconfig.*\.json|pnpm-lock\.yaml)$/;

export const isKustomization = (name: string): boolean => /^(kustomization\.ya?ml|Kustomization)$/.test(name);
export const isManifest = (name: string): boolean => /\.(ya?ml|json)$/.test(name) && !NODE_PROJECT_FILES.test(name);

/** Goes by the names of its files. A kustomization beside a Chart.yaml comes first, since it may patch the chart. */
export async function contentOf(folder: string): Promise<"chart" | "manifests" | "nothing"> {
  const names = await readdir(folder).catch(() => undefined);
  if (!names) return folder.endsWith(".tgz") ? "chart" : "manifests";
  if (names.some(isKustomization)) return "manifests";
  if (names.includes("Chart.yaml")) return "chart";
  return names.some(isManifest) ? "manifests" : "nothing";
}
