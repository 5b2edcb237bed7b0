// Makes a new clone ready to run: installs the locked packages and compiles the sources, each only if something has
// changed. This file uses only Node's own modules and plain JavaScript, because it runs before anything is installed.
import { createHash } from "node:crypto";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { withBuildLock } from "./build/lock.mjs";
import { recordOf, stepsFor } from "./build/steps.mjs";
import { exists, root } from "./build/workspaces.mjs";

const MIN_NODE_MAJOR = 26;
const lock = join(root, ".coracle-prepare.lock");

/**
 * Installs and compiles what is out of date. Returns at once if nothing is. By default, that is all but the pages.
 *
 * - `only`: the names of systems or packages. Builds just these and the coracle command, without types.
 * - `packages`: install packages; false when npm runs this and does so itself.
 * - `types`: check the types and write their declarations, which no program needs in order to run.
 * - `pages`: build the systems' web pages.
 * - `programs`: bundle what ./coracle and its pods run.
 */
export async function prepare(options = {}) {
  requireNode();
  if (stepsFor(options).every((step) => isDone(step, digestOf(step)))) return;
  // One lock for all steps, or another process could bundle a system that is only half built.
  await withBuildLock(lock, (run) => runSteps(stepsFor(options), run));
}

function requireNode() {
  if (Number.parseInt(process.versions.node, 10) >= MIN_NODE_MAJOR) return;
  process.stderr.write(`Coracle needs Node.js ${MIN_NODE_MAJOR} or later; this is ${process.version}.\n`);
  process.exit(1);
}

/** The paths are relative, so that the checkout can be moved and copied. */
const digestOf = ({ inputs, fingerprint = readFileSync }) =>
  inputs()
    .reduce((hash, path) => hash.update(path).update(fingerprint(root + path)), createHash("sha256"))
    .digest("hex");

/** Whether the step's outputs exist, and it last succeeded with inputs of this digest. */
const isDone = (step, digest) =>
  [...(step.outputs ?? []), recordOf(step)].every(exists) && readFileSync(root + recordOf(step), "utf8") === digest;

async function runSteps(steps, run) {
  const titles = [...new Set(steps.map(({ title }) => title))];
  let shown;
  for (const step of steps) {
    const digest = digestOf(step);
    if (isDone(step, digest)) continue;
    if (step.title !== shown)
      process.stderr.write(`[${titles.indexOf(step.title) + 1}/${titles.length}] ${step.title}...\n`);
    shown = step.title;
    // Remove the record first, so that interrupted work does not count as done.
    rmSync(root + recordOf(step), { force: true });
    await step.run((command, args, variables) => runOrExit(run, command, args, variables));
    writeFileSync(root + recordOf(step), digest);
  }
}

/** Runs a command. If it fails, ends this process, since nothing works without its result. */
async function runOrExit(run, command, args, variables) {
  // Send all output to stderr, since stdout belongs to the command that the user has called.
  const options = { cwd: root, stdio: [2, 2], env: { ...process.env, ...variables } };
  const code = await run(command, args, options).catch(({ message }) => message);
  if (code === 0) return;
  process.stderr.write(`${command} ${args.join(" ")} failed (${code}). Nothing was started.\n`);
  process.exit(1);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const flag = { type: "boolean" };
  const { values } = parseArgs({
    options: { pages: flag, "no-types": flag, only: { type: "string", multiple: true } },
  });
  await prepare({ pages: values.pages, only: values.only, types: !(values["no-types"] || values.only) });
}
