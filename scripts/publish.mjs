/**
 * node scripts/publish.mjs [OPTION...]: publishes every package that is not private on npm, from a built checkout. The
 * options, such as --provenance or --dry-run, go to `npm publish`. Versions that npm already has are skipped, so a
 * release that failed halfway can be run again. NPM_NAME publishes the package `coracle` under another name.
 * New packages are only staged, for a maintainer to approve. That needs npm 11.15.
 */
import { spawnSync } from "node:child_process";
import { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { PLACEHOLDER, releasePlan, withActions } from "./release/plan.mjs";
import { releaseOf } from "./release/version.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));

const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository, NPM_NAME: rootName } = process.env;
if (!server || !repository) fail("Set GITHUB_SERVER_URL and GITHUB_REPOSITORY, as GitHub Actions does.");

const { packages, problems } = releasePlan(root, `${server}/${repository}`, rootName);
const release = releaseOf(root);
if (!existsSync(join(root, "scripts/released/data", release)))
  problems.push(`No test data of ${release} is kept. Make and commit it: node scripts/released-data.mjs ${release}`);
if (problems.length > 0) fail(`${problems.join("\n")}\nNothing was published.`);

const steps = withActions(packages, versionsOnNpm);
for (const { folder, manifest, tag, action } of steps) {
  const id = `${manifest.name}@${manifest.version}`;
  if (action === "skip") console.log(`${id} is already published`);
  const command = { publish: ["publish"], stage: ["stage", "publish"] }[action];
  if (command && !publish(command, folder, manifest, tag)) fail(`${id} and the packages after it were not published.`);
}

const namesOf = (...actions) =>
  steps.flatMap(({ action, manifest }) => (actions.includes(action) ? manifest.name : [])).join(", ");
const [staged, held] = [namesOf("stage", "approve"), namesOf("hold")];
if (staged) console.log(`::warning::Nobody can install these until you approve them on npm, in this order: ${staged}`);
if (held) fail(`These need a staged package, and were not published: ${held}. Approve it, and run this again.`);

/** The first version of a new package is listed only by `npm stage`. */
function versionsOnNpm(name) {
  const published = [askNpm("view", name, "versions")].flat();
  const isPending = published.length > 0 && published.every((version) => version === PLACEHOLDER);
  return { published, staged: isPending ? askNpm("stage", "list", name).map(({ version }) => version) : [] };
}

/** An empty list if there is no such package. No other failure may pass for that. */
function askNpm(...args) {
  const { status, stdout, stderr } = spawnSync("npm", [...args, "--json"], { cwd: root, encoding: "utf8" });
  if (status === 0) return JSON.parse(stdout);
  return stdout?.includes('"E404"') ? [] : fail(`${stderr}\nnpm ${args.join(" ")} failed. Nothing was published.`);
}

/** Publishes the folder with this manifest and the licence, and leaves the folder as it was. */
function publish(command, folder, manifest, tag) {
  const [file, licence] = ["package.json", "LICENSE"].map((name) => join(root, folder, name));
  const original = readFileSync(file);
  const hasLicence = existsSync(licence);
  try {
    writeFileSync(file, `${JSON.stringify(manifest, undefined, 2)}\n`);
    if (!hasLicence) copyFileSync(join(root, "LICENSE"), licence);
    const args = [...command, "--access", "public", "--tag", tag, ...process.argv.slice(2)];
    return spawnSync("npm", args, { cwd: join(root, folder), stdio: "inherit" }).status === 0;
  } finally {
    writeFileSync(file, original);
    if (!hasLicence) rmSync(licence, { force: true });
  }
}

function fail(message) {
  console.error(message);
  process.exit(1);
}
