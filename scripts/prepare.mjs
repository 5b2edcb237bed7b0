// Makes a new clone ready to run: installs the locked packages and compiles the sources, each only if something has
// changed. This file uses only Node's own modules and plain JavaScript, because it runs before anything is installed.
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { withBuildLock } from "./build/lock.mjs";
import { CURRENT_LINK, publishBuild } from "./build/programs.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const minimumNode = [20, 19];
const lock = join(root, ".coracle-prepare.lock");
const builds = join(root, "node_modules/.cache/coracle");

/**
 * Installs and compiles what is out of date. Returns at once if nothing is. `packages`: install packages; false when
 * npm runs this and does so itself. `pages`: also build the web pages, which few commands need. `programs`: build what
 * ./coracle and its pods run.
 */
export async function prepare({ packages = true, pages = false, programs = true } = {}) {
  requireNode();
  // Hide npm's warnings, which are about other people's packages and which the user cannot fix.
  if (packages)
    await buildIfChanged("packages", [join(root, "package-lock.json")], readFileSync, (run) =>
      runOrExit(run, "npm", ["ci", "--no-audit", "--no-fund", "--loglevel=error"]),
    );
  await buildIfChanged("compiled", sources(), mtimeAndSize, async (run) => {
    await runOrExit(run, process.execPath, [join(root, "node_modules/typescript/bin/tsc"), "-b"]);
    await runOrExit(run, process.execPath, [join(root, "scripts/build/bundle.mjs")]);
  });
  const declarations = join(root, "packages/cluster/scripts/declarations.mjs");
  await buildIfChanged(
    "declarations",
    [join(root, "package-lock.json"), declarations],
    readFileSync,
    (run) => runOrExit(run, process.execPath, [declarations]),
    () => existsSync(join(root, "packages/cluster/dist/declarations.bin")),
  );
  await buildIfChanged(
    "evm-core",
    [join(root, "package-lock.json"), curvesScript, ...files(assembly)],
    readFileSync,
    makeModules,
    () => [...Object.values(modules), "mcl.wasm"].every((name) => existsSync(compiledModule(name))),
  );
  const built = join(dashboard, "dist/index.html");
  const page = files(dashboard).filter((file) => !file.startsWith(dirname(built)));
  await buildIfChanged(
    "dashboard",
    [join(root, "package-lock.json"), ...page],
    readFileSync,
    (run) => runOrExit(run, process.execPath, [join(dashboard, "build.mjs")]),
    () => existsSync(built),
  );
  if (pages) for (const folder of pageFolders()) await preparePages(folder);
  if (programs)
    await buildIfChanged("programs", programSources(), readFileSync, makePrograms, () =>
      existsSync(join(builds, CURRENT_LINK)),
    );
}

/** The page of `coracle dashboard`. It takes little time to build, and every `up` shows its address. */
const dashboard = join(root, "packages/cli/pages");

/**
 * The inputs of the bundled programs: the records of everything that was built above, and files that are copied
 * unchanged.
 */
const programSources = () => [
  ...["compiled", "declarations", "evm-core", "dashboard", ...pageFolders().map(pagesOf)]
    .map(recordOf)
    .filter(existsSync),
  ...["package-lock.json", "scripts/build/assemble.mjs"].map((name) => join(root, name)),
  ...workspaceDirs().flatMap((home) => [
    join(home, "package.json"),
    ...files(join(home, "bin")),
    ...files(join(home, "shell")),
  ]),
];

const makePrograms = (run) =>
  publishBuild(builds, (folder) =>
    runOrExit(run, process.execPath, [join(root, "scripts/build/assemble.mjs"), folder]),
  );

/** The EVM's core is written in AssemblyScript, which TypeScript's compiler cannot compile. */
const assembly = join(root, "packages/evm/assembly");
const modules = {
  "index.ts": "core.wasm",
  "blake2f.ts": "blake2f.wasm",
  "list.ts": "list.wasm",
  "nodes.ts": "nodes.wasm",
  "power.ts": "power.wasm",
};
const compiledModule = (name) => join(root, "packages/evm/dist", name);

/** Takes the elliptic curves out of the package that has them. */
const curvesScript = join(root, "packages/evm/scripts/mcl.mjs");

async function makeModules(run) {
  for (const [source, name] of Object.entries(modules))
    await runOrExit(run, process.execPath, [
      join(root, "node_modules/assemblyscript/bin/asc.js"),
      join(assembly, source),
      ...["--config", join(assembly, "asconfig.json"), "--outFile", compiledModule(name)],
    ]);
  await runOrExit(run, process.execPath, [curvesScript]);
}

/** The page folders of all systems that have web pages. */
const pageFolders = () =>
  readdirSync(join(root, "systems"))
    .map((name) => join(root, "systems", name, "pages"))
    .filter((folder) => existsSync(join(folder, "index.html")));

const systemOf = (folder) => basename(dirname(folder));
const pagesOf = (folder) => `pages-${systemOf(folder)}`;

async function preparePages(folder) {
  const built = join(folder, "dist", "index.html");
  const source = files(folder).filter((file) => !file.startsWith(join(folder, "dist")));
  await buildIfChanged(
    pagesOf(folder),
    [join(root, "package-lock.json"), ...source],
    readFileSync,
    (run) =>
      runOrExit(
        run,
        "npm",
        ["run", "--silent", "build:pages", "-w", `systems/${systemOf(folder)}`],
        `Building the pages of ${systemOf(folder)}...`,
      ),
    () => existsSync(built),
  );
}

function requireNode() {
  const [major, minor] = process.versions.node.split(".").map(Number);
  if (major > minimumNode[0] || (major === minimumNode[0] && minor >= minimumNode[1])) return;
  process.stderr.write(`Coracle needs Node.js ${minimumNode.join(".")} or later; this is ${process.version}.\n`);
  process.exit(1);
}

const recordOf = (what) => join(root, "node_modules", `.coracle-${what}`);

/**
 * Runs `work`, unless its result exists and the files are unchanged since it last succeeded. The record holds a digest
 * of the files.
 */
async function buildIfChanged(what, files, read, work, hasOutput = () => true) {
  const record = recordOf(what);
  // Leave out the checkout's own path, so that the checkout can be moved and copied.
  const digest = files
    .reduce((hash, file) => hash.update(file.slice(root.length)).update(read(file)), createHash("sha256"))
    .digest("hex");
  const isDone = () => hasOutput() && existsSync(record) && readFileSync(record, "utf8") === digest;
  if (isDone()) return;
  await withBuildLock(lock, async (run) => {
    if (isDone()) return;
    // Remove the record first, so that interrupted work does not count as done.
    rmSync(record, { force: true });
    await work(run);
    writeFileSync(record, digest);
  });
}

const workspaceDirs = () =>
  ["packages", "systems"]
    .flatMap((kind) => readdirSync(join(root, kind)).map((name) => join(root, kind, name)))
    .filter((home) => existsSync(join(home, "package.json")));

const sources = () => [
  join(root, "tsconfig.base.json"),
  ...workspaceDirs().flatMap((home) => [join(home, "tsconfig.json"), ...files(join(home, "src"))]),
];

function files(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath ?? entry.path, entry.name))
    .sort();
}

function mtimeAndSize(file) {
  const { mtimeMs, size } = statSync(file);
  return `${mtimeMs}:${size}`;
}

const reported = new Set();

/** Runs a command. If it fails, ends this process, since nothing works without its result. */
async function runOrExit(
  run,
  command,
  args,
  what = command === "npm" ? "Installing packages (once)..." : "Compiling...",
) {
  if (!reported.has(what)) process.stderr.write(`${what}\n`);
  reported.add(what);
  // Send all output to stderr, since stdout belongs to the command that the user has called.
  const code = await run(command, args, { cwd: root, stdio: [2, 2] }).catch(({ message }) => message);
  if (code === 0) return;
  process.stderr.write(`${command} ${args.join(" ")} failed (${code}). Nothing was started.\n`);
  process.exit(1);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await prepare({ pages: process.argv.includes("--pages") });
