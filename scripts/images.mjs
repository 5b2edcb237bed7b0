/** Builds the systems' images, and pushes them or writes them as archives. See docs/operate/manifests.md. */
import { join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { prepare } from "./prepare.mjs";
import { run } from "./release/images/archive.mjs";
import { ARCHITECTURES, writeArchives } from "./release/images/build.mjs";
import { images, root, systemsNeededBy } from "./release/images/names.mjs";
import { bakePlan, builders, defaultBuilder } from "./release/images/push.mjs";
import { releaseOf } from "./release/version.mjs";

const help = `node scripts/images.mjs [SYSTEM...] --push --registry NAME [--tag TAG] [--builder docker|skopeo] [--insecure]
  builds and pushes NAME/COMMAND:TAG, as the charts name them, and prints the Helm commands. TAG is the release by default.
  Takes Docker with buildx, or else skopeo, mmdebstrap and micromamba. With --insecure, skopeo accepts a registry without TLS.
node scripts/images.mjs [SYSTEM...] [--out FOLDER]
  writes FOLDER/SYSTEM-ARCH.tar for containerd, podman, kind and Docker. Takes mmdebstrap and micromamba.
node scripts/images.mjs [SYSTEM...] --bake [--registry NAME] [--tag TAG] | docker buildx bake -f - [--push]
  prints the plan for Docker. Without --registry, images are called as the manifests call them.

A system includes those whose images it runs. Without SYSTEM, all are built.
--arch amd64|arm64 builds for one processor. By default, archives are for this machine's, and other images for both.`;

const [text, flag] = [{ type: "string" }, { type: "boolean" }];
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    arch: text,
    out: { ...text, default: "dist/images" },
    bake: flag,
    push: flag,
    builder: text,
    insecure: flag,
    registry: text,
    tag: text,
    help: { ...flag, short: "h" },
  },
});
if (values.help) {
  console.log(help);
  process.exit();
}
const { arch, builder, insecure, tag = releaseOf(root) } = values;
const registry = values.registry?.replace(/\/$/, "");
checkOptions();
await prepare({ pages: !values.bake });

const all = await images();
const known = [...new Set(all.map(({ system }) => system))].sort();
const unknown = positionals.filter((name) => !known.includes(name));
if (unknown.length > 0) refuse(`There is no system named ${unknown.join(", ")}. Systems: ${known.join(", ")}.`);
const systems = positionals.length > 0 ? positionals : known;
const needed = systemsNeededBy(systems, all);
const wanted = all.filter(({ system }) => needed.includes(system));
const architectures = arch ? [arch] : ARCHITECTURES;

try {
  if (values.push) await push();
  else if (values.bake) printPlan();
  else await writeArchives(wanted, arch ?? (process.arch === "arm64" ? "arm64" : "amd64"), resolve(values.out));
} catch (error) {
  console.error(error.message);
  process.exit(1);
}

function printPlan() {
  // Users' manifests may name `latest`, which was the only default.
  const named = registry ? inRegistry(values.tag ? [tag] : [tag, "latest"]) : wanted;
  console.log(JSON.stringify(bakePlan(named, architectures), undefined, 2));
}

async function push() {
  const named = inRegistry([tag]);
  await builders[builder ?? (insecure ? "skopeo" : defaultBuilder())](named, architectures, { insecure });
  console.log(`\nPushed for ${architectures.join(" and ")}:`);
  for (const { names } of named) console.log(`  ${names[0]}`);
  const quiet = { cwd: root, stdio: ["ignore", "ignore", "inherit"] };
  await run(process.execPath, ["scripts/charts.mjs", ...systems, "--registry", registry], quiet);
  // A tag among the values would outlast an upgrade that reuses them.
  const settings = `image.registry=${registry}${tag === releaseOf(root) ? "" : `,image.tag=${tag}`}`;
  console.log("\nInstall with:");
  for (const system of systems) {
    const chart = `./${relative(".", join(root, "dist/charts", system))}`;
    console.log(`  helm install ${system} ${chart} -n ${system} --create-namespace --wait --set-string ${settings}`);
  }
  console.log("If the nodes must log in to the registry, add: --set 'imagePullSecrets[0].name=SECRET'");
}

function inRegistry(tags) {
  return wanted.map((image) => ({ ...image, names: tags.map((each) => `${registry}/${image.command}:${each}`) }));
}

function checkOptions() {
  if (arch && !ARCHITECTURES.includes(arch)) refuse(`There is no image for ${arch}: ${ARCHITECTURES.join(" or ")}.`);
  if (values.push && values.bake) refuse("Give either --push or --bake.");
  if (values.push && !registry) refuse("--push needs --registry, such as ghcr.io/me.");
  if (!values.push && (builder || insecure)) refuse("--builder and --insecure are for --push.");
  if (builder && !Object.hasOwn(builders, builder)) refuse(`There is no builder named ${builder}.`);
  if (builder === "docker" && insecure) refuse("--insecure is for skopeo. Docker has that in its own settings.");
  if (values.push && !/^[\w.:[\]-]+(\/[a-z0-9._-]+)*$/.test(registry))
    refuse(`${registry} is not a registry. Write it in lower case and without https://, such as ghcr.io/me.`);
  if (!/^\w[\w.-]{0,127}$/.test(tag)) refuse(`${tag} is not a tag: use letters, digits, and the signs _ . -`);
  if ((registry || values.tag) && !values.push && !values.bake)
    console.error("Archives have the manifests' names. For --registry and --tag to count, add --push.");
}

function refuse(message) {
  console.error(`${message}\n\n${help}`);
  process.exit(2);
}
