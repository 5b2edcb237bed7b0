/**
 * node scripts/publish.mjs [OPTION...]: publishes every package that is not private on npm, from a built checkout. The
 * options, such as --provenance or --dry-run, go to `npm publish`. Versions that npm already has are skipped, so a
 * release that failed halfway can be run again. NPM_NAME publishes the package `coracle` under another name.
 */
import { spawnSync } from "node:child_process";
import { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { releasePlan } from "./release/plan.mjs";
import { releaseOf } from "./release/version.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));

const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository, NPM_NAME: rootName } = process.env;
if (!server || !repository) fail("Set GITHUB_SERVER_URL and GITHUB_REPOSITORY, as GitHub Actions does.");

const { packages, problems } = releasePlan(root, `${server}/${repository}`, rootName);
const release = releaseOf(root);
if (!existsSync(join(root, "scripts/released/data", release)))
  problems.push(`No test data of ${release} is kept. Make and commit it: node scripts/released-data.mjs ${release}`);
if (problems.length > 0) fail(`${problems.join("\n")}\nNothing was published.`);

for (const { folder, manifest, tag } of packages) {
  const id = `${manifest.name}@${manifest.version}`;
  if (isPublished(id)) console.log(`${id} is already published`);
  else if (!publish(folder, manifest, tag)) fail(`${id} and the packages after it were not published.`);
}

function isPublished(id) {
  const { status, stdout } = spawnSync("npm", ["view", id, "version"], { cwd: root, encoding: "utf8" });
  return status === 0 && stdout.trim() !== "";
}

/** Publishes the folder with this manifest and the licence, and leaves the folder as it was. */
function publish(folder, manifest, tag) {
  const [file, licence] = ["package.json", "LICENSE"].map((name) => join(root, folder, name));
  const original = readFileSync(file);
  const hasLicence = existsSync(licence);
  try {
    writeFileSync(file, `${JSON.stringify(manifest, undefined, 2)}\n`);
    if (!hasLicence) copyFileSync(join(root, "LICENSE"), licence);
    const args = ["publish", "--access", "public", "--tag", tag, ...process.argv.slice(2)];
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
