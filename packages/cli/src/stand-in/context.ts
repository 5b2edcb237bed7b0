/** Adds kubectl contexts under the names that tutorials expect, such as `minikube`, for the embedded cluster. */
import { readFile, writeFile } from "node:fs/promises";
import { EMBEDDED_CONTEXT } from "../hints.ts";
import type { Home } from "../home.ts";

interface Context {
  readonly name: string;
  readonly context: object;
}

/** kubectl changes the file too, and writes YAML. */
async function contextsIn({ contextsFile }: Home): Promise<readonly Context[]> {
  const { parse } = await import("yaml");
  const text = await readFile(contextsFile, "utf8").catch(() => "");
  const { contexts } = (parse(text) ?? {}) as { readonly contexts?: unknown };
  return Array.isArray(contexts) ? contexts : [];
}

async function save({ contextsFile }: Home, contexts: readonly Context[], current: string | undefined): Promise<void> {
  const config = { apiVersion: "v1", kind: "Config", contexts, "current-context": current };
  await writeFile(contextsFile, JSON.stringify(config), { mode: 0o600 });
}

export const namesOf = async (home: Home): Promise<readonly string[]> =>
  (await contextsIn(home)).map(({ name }) => name);

/**
 * Adds a context name for the embedded cluster, and makes it current. Other names stay. The name `coracle` is added
 * too, unless an imitated tool has just created the cluster.
 */
export async function addContextName(home: Home, name: string, isNewCluster = false): Promise<void> {
  const contexts = await contextsIn(home);
  const names = new Set([...(contexts.length > 0 || isNewCluster ? [] : [EMBEDDED_CONTEXT]), name]);
  const added = [...names]
    .filter((each) => !contexts.some((known) => known.name === each))
    .map((each) => ({ name: each, context: { cluster: EMBEDDED_CONTEXT, user: EMBEDDED_CONTEXT } }));
  await save(home, [...contexts, ...added], name);
}

/** Forgets all names but these. */
export async function keepContextNames(home: Home, names: readonly string[]): Promise<void> {
  const kept = (await contextsIn(home)).filter(({ name }) => names.includes(name));
  await save(home, kept, kept.at(-1)?.name);
}
