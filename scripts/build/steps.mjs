// The steps from a new clone to programs that run. This file uses only Node's own modules and plain JavaScript, because
// it runs before anything is installed.
//
// A step has a `name`, a `title` for the progress line, `inputs()` and `run(command)`. It is repeated when an input
// has changed, by its content or by `fingerprint`, or when one of its `outputs` is missing. One with a `home`
// is needed only by that package.
import { readdirSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { CURRENT_LINK, publishBuild } from "./programs.mjs";
import { exists, isCompiled, root, withDependencies, workspaceDirs } from "./workspaces.mjs";

/** The file with the digest of the inputs that a step last succeeded with. It is an input of later steps. */
export const recordOf = ({ name }) => `node_modules/.coracle-${name}`;

const LOCKFILE = "package-lock.json";
const TSC = "node_modules/typescript/bin/tsc";
const BUILDS = "node_modules/.cache/coracle";
const DASHBOARD = "packages/cli/pages";

function filesIn(folder) {
  if (!exists(folder)) return [];
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => name !== "dist")
    .flatMap((entry) => (entry.isDirectory() ? filesIn(`${folder}/${entry.name}`) : `${folder}/${entry.name}`))
    .sort();
}

function mtimeAndSize(file) {
  const { mtimeMs, size } = statSync(file);
  return `${mtimeMs}:${size}`;
}

/** Node.js would read extra certificates at each start, and tsc gains little memory by collecting garbage often. */
const toolVariables = { NODE_EXTRA_CA_CERTS: "", GOGC: "400" };
const node =
  (...args) =>
  (command) =>
    command(process.execPath, args, toolVariables);

const install = {
  name: "packages",
  title: "Installing packages (once)",
  inputs: () => [LOCKFILE],
  // Hide npm's warnings, which are about other people's packages and which the user cannot fix.
  run: (command) => command("npm", ["ci", "--no-audit", "--no-fund", "--loglevel=error"]),
};

/** Thanks to `isolatedModules`, this writes the same JavaScript as `tsc -b`, for a quarter of the CPU time. */
const withoutTypes = [
  "--noCheck --noResolve --lib es5 --types null",
  "--composite false --declaration false --declarationMap false --sourceMap false --tsBuildInfoFile null",
].flatMap((flags) => flags.split(" "));

const compile = workspaceDirs.map((home) => ({
  name: `compiled-${basename(home)}`,
  home,
  title: "Compiling TypeScript",
  inputs: () => ["tsconfig.base.json", `${home}/tsconfig.json`, ...filesIn(`${home}/src`)],
  fingerprint: mtimeAndSize,
  outputs: [`${home}/dist`],
  run: node(TSC, "-p", home, ...withoutTypes),
}));

const checkTypes = {
  name: "types",
  title: "Checking types",
  inputs: () => compile.map(recordOf),
  outputs: workspaceDirs.map((home) => `${home}/dist/.tsbuildinfo`),
  run: node(TSC, "-b"),
};

const preload = {
  name: "preload",
  title: "Building the cluster's files",
  inputs: () => [...compile, checkTypes].map(recordOf).filter(exists),
  outputs: ["packages/cluster/dist/network/preload/preload.cjs"],
  run: node("scripts/build/bundle.mjs"),
};

const schemas = {
  name: "declarations",
  title: preload.title,
  inputs: () => [LOCKFILE, "packages/cluster/scripts/declarations.mjs"],
  outputs: ["packages/cluster/dist/declarations.bin"],
  run: node("packages/cluster/scripts/declarations.mjs"),
};

const dashboard = {
  name: "dashboard",
  title: preload.title,
  inputs: () => [LOCKFILE, ...filesIn(DASHBOARD)],
  outputs: [`${DASHBOARD}/dist/index.html`],
  run: node(`${DASHBOARD}/build.mjs`),
};

const wasmScripts = ["wasm", "mcl"].map((name) => `packages/evm/scripts/${name}.mjs`);
const wasm = {
  name: "evm-wasm",
  home: "packages/evm",
  title: "Compiling WebAssembly",
  inputs: () => [LOCKFILE, ...wasmScripts, ...filesIn("packages/evm/assembly")],
  outputs: ["core", "mcl"].map((name) => `packages/evm/dist/${name}.wasm`),
  async run(command) {
    for (const script of wasmScripts) await node(script)(command);
  },
};

const webPages = workspaceDirs
  .filter((home) => home.startsWith("systems/") && exists(`${home}/pages/index.html`))
  .map((home) => ({
    name: `pages-${basename(home)}`,
    home,
    title: `Building the pages of ${basename(home)}`,
    inputs: () => [LOCKFILE, ...filesIn(`${home}/pages`)],
    outputs: [`${home}/pages/dist/index.html`],
    run: (command) => command("npm", ["run", "--silent", "build:pages", "-w", home, "--", "--logLevel", "warn"]),
  }));

const bundle = {
  name: "programs",
  title: "Bundling the programs",
  inputs: () => [
    ...[...compile, schemas, wasm, dashboard, ...webPages].map(recordOf).filter(exists),
    LOCKFILE,
    "scripts/build/assemble.mjs",
    ...workspaceDirs.flatMap((home) => [
      `${home}/package.json`,
      ...filesIn(`${home}/bin`),
      ...filesIn(`${home}/shell`),
    ]),
  ],
  outputs: [`${BUILDS}/${CURRENT_LINK}`],
  run: (command) => publishBuild(join(root, BUILDS), (folder) => node("scripts/build/assemble.mjs", folder)(command)),
};

/** The steps for the options of `prepare`, in order. */
export function stepsFor({ only, packages = true, types = only === undefined, pages = false, programs = true }) {
  // What was built before is kept up to date, since its pods may be running.
  const built = workspaceDirs.filter(isCompiled).map((home) => basename(home));
  const homes = only === undefined ? workspaceDirs : withDependencies(["cli", ...only, ...built]);
  return [
    ...(packages ? [install] : []),
    ...compile,
    ...(types ? [checkTypes] : []),
    preload,
    schemas,
    dashboard,
    wasm,
    ...webPages.filter(({ home }) => pages || only?.includes(basename(home))),
    ...(programs ? [bundle] : []),
  ].filter(({ home }) => home === undefined || homes.includes(home));
}
