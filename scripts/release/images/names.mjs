/**
 * Lists the images to make: those that manifests name and that the embedded cluster runs from this checkout. A new
 * image only needs its name in a manifest. Requires a compiled checkout.
 */
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { releaseOf } from "../version.mjs";

export const root = fileURLToPath(new URL("../../..", import.meta.url));

/**
 * For each program that is the entry point of an image: its system, command and file, and the image names in the
 * manifests.
 */
export async function images() {
  const { workspacePrograms } = await import(join(root, "packages/cluster/dist/workspace-images.js"));
  const programOf = workspacePrograms(root);
  const found = new Map();
  for (const name of namedInManifests()) {
    const script = programOf(basename(name).replace(/:.*/, ""))?.command[1];
    if (script === undefined) continue;
    const [, system] = script.slice(root.length - 1).match(/^\/systems\/([^/]+)\//) ?? [];
    const known = found.get(script) ?? {
      system,
      command: basename(script, ".js"),
      file: script.slice(root.length),
      names: [],
    };
    known.names.push(name);
    found.set(script, known);
  }
  return [...found.values()].sort((a, b) => (a.names[0] < b.names[0] ? -1 : 1));
}

/** The systems among `all` whose images the manifests of `systems` name. mojave also runs blockchain's, for example. */
export function systemsNeededBy(systems, all) {
  const named = namedInManifests(systems);
  const needed = all.filter(({ names }) => names.some((name) => named.includes(name)));
  return [...new Set(needed.map(({ system }) => system))].sort();
}

function namedInManifests(systems = readdirSync(join(root, "systems"))) {
  const names = new Set();
  for (const system of systems)
    for (const file of readdirSync(join(root, "systems", system, "k8s"), { recursive: true }))
      if (file.endsWith(".yaml"))
        for (const [, name] of readFileSync(join(root, "systems", system, "k8s", file), "utf8").matchAll(
          /\bimage: (\S+)/g,
        ))
          for (const each of tagsOf(name)) names.add(each);
  return [...names].sort();
}

/** Two images also keep the unnumbered tag that tutorials and users' manifests name. */
function tagsOf(name) {
  const [repository] = name.split(":");
  const former = { "blockchain-node": "latest", whitewater: "1" }[repository];
  return former ? [`${repository}:${releaseOf(root)}`, `${repository}:${former}`] : [name];
}
