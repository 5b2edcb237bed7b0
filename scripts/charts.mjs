/**
 * node scripts/charts.mjs [SYSTEM...] [--out FOLDER] [--registry NAME] [--version VERSION]: assembles FOLDER/SYSTEM, a
 * complete Helm chart, from charts/SYSTEM and charts/common. --registry and --version set what a release has as defaults.
 */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { prepare } from "./prepare.mjs";
import { root } from "./release/images/names.mjs";

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    out: { type: "string", default: "dist/charts" },
    registry: { type: "string", default: "" },
    version: { type: "string" },
  },
});
const systems = readdirSync(join(root, "systems")).filter((name) => readdirSync(join(root, "charts")).includes(name));
const unknown = positionals.filter((name) => !systems.includes(name));
if (unknown.length > 0) refuse(`There is no system named ${unknown.join(", ")}. Systems: ${systems.join(", ")}.`);
if (["charts", "systems"].some((sources) => resolve(options.out) === join(root, sources)))
  refuse(`${options.out} has the charts' sources. Name another folder with --out.`);

await prepare();
const { assemble } = await import("./release/charts/assemble.mjs");
for (const system of positionals.length > 0 ? positionals : systems) {
  const files = await assemble(system, options);
  const folder = resolve(options.out, system);
  rmSync(folder, { recursive: true, force: true });
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  console.log(folder);
}

function refuse(message) {
  console.error(message);
  process.exit(2);
}
