/**
 * Makes images of the systems, either as archives for container runtimes (without Docker) or as a plan for `docker
 * buildx bake`. docs/guides/real-cluster.md describes both.
 */
import { linkSync, mkdirSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { prepare } from "./prepare.mjs";
import { emptyLayout, layerOf, run, writeArchive } from "./release/images/archive.mjs";
import { images, root, systemsNeededBy } from "./release/images/names.mjs";

const help = `node scripts/images.mjs [SYSTEM...] [--arch amd64|arm64] [--out FOLDER]
  writes FOLDER/SYSTEM-ARCH.tar for containerd, podman, kind and Docker; also for the systems whose images it runs; without SYSTEM, for all.
  Takes mmdebstrap and micromamba.
node scripts/images.mjs [SYSTEM...] --bake [--registry NAME] [--tag TAG] | docker buildx bake -f - [--push]
  builds by Docker for amd64 and arm64. With --registry, images are NAME/COMMAND:TAG; else they are called as the manifests call them.`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    arch: { type: "string", default: process.arch === "arm64" ? "arm64" : "amd64" },
    out: { type: "string", default: "dist/images" },
    bake: { type: "boolean" },
    registry: { type: "string" },
    tag: { type: "string", default: "latest" },
    help: { type: "boolean", short: "h" },
  },
});
if (values.help) {
  console.log(help);
  process.exit();
}
await prepare({ pages: !values.bake });

const all = await images();
const known = [...new Set(all.map(({ system }) => system))].sort();
const unknown = positionals.filter((name) => !known.includes(name));
if (unknown.length > 0) {
  console.error(`There is no system named ${unknown.join(", ")}. Systems: ${known.join(", ")}.\n\n${help}`);
  process.exit(2);
}
const wanted = positionals.length > 0 ? systemsNeededBy(positionals, all) : known;
if (values.bake) console.log(JSON.stringify(bakePlan(), undefined, 2));
else await writeArchives();

function bakePlan() {
  const ours = all.filter(({ system }) => wanted.includes(system));
  const target = ({ system, command, names }) => ({
    context: root,
    args: { SYSTEM: system, COMMAND: command },
    platforms: ["linux/amd64", "linux/arm64"],
    tags: values.registry ? [`${values.registry}/${command}:${values.tag}`] : names,
  });
  return {
    group: { default: { targets: ours.map(({ command }) => command) } },
    target: Object.fromEntries(ours.map((image) => [image.command, target(image)])),
  };
}

async function writeArchives() {
  const work = mkdtempSync(join(tmpdir(), "coracle-images-"));
  const out = resolve(values.out);
  mkdirSync(out, { recursive: true });
  try {
    const shared = emptyLayout(join(work, "shared"));
    await run(join(root, "scripts/release/images/base.sh"), [values.arch, join(work, "base")]);
    const base = await layerOf(join(work, "base"), shared);
    // Folders that a container may write to if nothing is mounted there.
    for (const name of ["data", "wallets"]) mkdirSync(join(work, "home/app", name), { recursive: true });
    const home = await layerOf(join(work, "home"), shared, 10001);
    for (const system of wanted) await writeSystem(system, { work, out, shared, below: [base, home] });
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

async function writeSystem(system, { work, out, shared, below }) {
  const tree = join(work, "tree");
  const cpu = { amd64: "x64", arm64: "arm64" }[values.arch];
  const env = { ...process.env, NPM_PLATFORM: `--os=linux --cpu=${cpu} --libc=glibc` };
  await run("sh", [join(root, "scripts/image-tree.sh"), system, join(tree, "opt/coracle")], { env });
  const blobs = emptyLayout(join(work, "layout"));
  const layers = [...below, await layerOf(tree, blobs)];
  for (const { digest } of below) linkSync(join(shared, digest.slice(7)), join(blobs, digest.slice(7)));
  const file = join(out, `${system}-${values.arch}.tar`);
  const programs = all.filter((image) => image.system === system);
  await writeArchive(
    join(work, "layout"),
    file,
    programs.map((program) => ({ names: program.names, layers, architecture: values.arch, config: configOf(program) })),
  );
  rmSync(tree, { recursive: true });
  const names = programs.flatMap((image) => image.names).join(", ");
  console.log(`${file}  ${Math.round(statSync(file).size / 2 ** 20)} MiB  ${names}`);
}

/** Must match the Dockerfile. */
function configOf({ command, file }) {
  return {
    User: "10001:10001",
    WorkingDir: "/app",
    Env: ["PATH=/opt/coracle/bin:/opt/node/bin:/usr/bin", "NODE_ENV=production", "WEB_HOST=0.0.0.0"],
    Entrypoint: ["node", `/opt/coracle/${file}`],
    Labels: { "org.opencontainers.image.title": command },
  };
}
