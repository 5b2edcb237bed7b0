/**
 * node scripts/charts.mjs [SYSTEM...] [--out FOLDER] [--registry NAME] [--version VERSION]: makes FOLDER/SYSTEM, a Helm
 * chart, from the manifests that the system's Kustomization lists. --registry and --version set what a release has as
 * defaults.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { parse, parseAllDocuments, stringify } from "yaml";
import { prepare } from "./prepare.mjs";
import { backupNote } from "./release/charts/backup.mjs";
import { chartOf } from "./release/charts/chart.mjs";
import { helmsYaml } from "./release/charts/template.mjs";
import { images, root } from "./release/images/names.mjs";

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    out: { type: "string", default: "dist/charts" },
    registry: { type: "string", default: "" },
    version: { type: "string" },
  },
});
await prepare();
const { withImages } = await import("../packages/cli/dist/images.js");
const ours = await images();
const systems = readdirSync(join(root, "systems")).filter((name) => existsSync(join(root, "systems", name, "k8s")));
const unknown = positionals.filter((name) => !systems.includes(name));
if (unknown.length > 0) {
  console.error(`There is no system named ${unknown.join(", ")}. Systems: ${systems.join(", ")}.`);
  process.exit(2);
}
for (const system of positionals.length > 0 ? positionals : systems) writeChart(system);

function writeChart(system) {
  const manifest = JSON.parse(readFileSync(join(root, "systems", system, "package.json"), "utf8"));
  const manifests = join(root, "systems", system, "k8s", manifest.coracle?.variant ?? "");
  const { resources, images: tags = [] } = parse(readFileSync(join(manifests, "Kustomization"), "utf8"));
  const read = (path) => withImages(objectsIn(path), tags);
  const { files, values } = chartOf(
    resources.flatMap((name) => read(join(manifests, name))),
    ours,
    manifest.coracle?.shards,
    read(join(root, "systems", system, "backup-agent.yaml")),
  );
  values.image.registry = options.registry;
  const version = options.version ?? manifest.version;
  const chart = {
    apiVersion: "v2",
    name: system,
    description: manifest.description,
    type: "application",
    version,
    appVersion: version,
    kubeVersion: ">=1.26.0-0",
  };
  const folder = resolve(options.out, system);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(join(folder, "templates"), { recursive: true });
  writeFileSync(join(folder, "Chart.yaml"), stringify(chart));
  writeFileSync(join(folder, "values.yaml"), valuesText(system, values));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, "templates", name), text);
  console.log(folder);
}

function objectsIn(path) {
  // File modes are octal numbers, as in YAML 1.1.
  const octal = {
    default: true,
    tag: "tag:yaml.org,2002:int",
    test: /^0[0-7]+$/,
    resolve: (text) => Number.parseInt(text, 8),
  };
  const documents = parseAllDocuments(readFileSync(path, "utf8"), { customTags: (tags) => [octal, ...tags] });
  return documents.map((document) => document.toJS({ maxAliasCount: 1000 }));
}

function valuesText(system, values) {
  const notes = {
    image: "registry: where all of this chart's own images are, such as ghcr.io/me. Empty: the names below.",
    storageClassName: "Of all volumes. Empty: the cluster's default.",
    nodeSelector: "Where all pods run.",
    backup: backupNote(system),
    workloads: "Replicas, resources of the main container, sizes of volumes.",
    services: "How each is reached: ClusterIP, NodePort or LoadBalancer.",
    config: "Settings; the manifests in systems/*/k8s explain them.",
    secrets:
      "Passwords; an empty one changes nothing. Better than here: `kubectl create secret` with the same name and keys before the installation.",
  };
  return Object.entries(values)
    .map(([key, value]) => `${notes[key] ? `# ${notes[key]}\n` : ""}${stringify({ [key]: value }, helmsYaml)}`)
    .join("\n");
}
