// Runs Bitcoin Core's functional tests with this project's bitcoind: see README.md beside this file.
import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

const USAGE =
  "npm run test:core -- <folder of Bitcoin Core's source, v27.0> [--jobs 2] [--timeout-factor 1] [test ...]";
const PROGRAM = fileURLToPath(new URL("../../bin/bitcoind.js", import.meta.url));
const PASSING = new URL("passing.txt", import.meta.url);
const RESULTS = { 0: "passes", 77: "skipped" };
/** The framework derives the ports of a test from its seed. Tests that run at the same time need different ones. */
const SEEDS = 400;

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    jobs: { type: "string", default: "2" },
    "timeout-factor": { type: "string", default: "1" },
    help: { type: "boolean" },
  },
});
const [source, ...named] = positionals;
if (values.help || !source || !existsSync(join(source, "test/functional/test_framework"))) {
  process.stderr.write(`Usage: ${USAGE}\n`);
  process.exit(values.help ? 0 : 2);
}

const passing = readFileSync(PASSING, "utf8").split("\n").filter(Boolean);
const queue = (named.length > 0 ? named : passing).map((name) => name.replace(/\.py$/, ""));
const folder = mkdtempSync(join(tmpdir(), "core-tests-"));
const config = join(folder, "config.ini");
writeFileSync(config, configuration(resolve(source)));

const broken = [];
let seed = process.pid % SEEDS;
try {
  // The first test also makes the chain that the others start from.
  await work(1);
  await Promise.all(Array.from({ length: Number(values.jobs) }, () => work(Number.POSITIVE_INFINITY)));
} finally {
  rmSync(folder, { recursive: true, force: true });
}
process.stdout.write(broken.length === 0 ? "All pass.\n" : `Failed: ${broken.join(" ")}\n`);
process.exitCode = broken.length === 0 ? 0 : 1;

async function work(max) {
  for (let count = 0; count < max && queue.length > 0; count++) {
    const name = queue.shift();
    const { code, output } = await run(name);
    process.stdout.write(`${name}: ${RESULTS[code] ?? "FAILS"}\n`);
    if (code in RESULTS) continue;
    broken.push(name);
    process.stdout.write(`${output.split("\n").slice(-40).join("\n")}\n`);
  }
}

function run(name) {
  seed = (seed % SEEDS) + 1;
  const flags = [`--configfile=${config}`, `--cachedir=${join(folder, "cache")}`, `--portseed=${seed}`];
  flags.push(`--timeout-factor=${values["timeout-factor"]}`);
  const script = join(resolve(source), "test/functional", `${name}.py`);
  const child = spawn("python3", [script, ...flags, `--tmpdir=${join(folder, name)}`], {
    env: { ...process.env, BITCOIND: PROGRAM },
    stdio: ["ignore", "pipe", "pipe"],
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  return new Promise((done) => child.on("close", (code) => done({ code, output })));
}

/** What the framework otherwise learns from Bitcoin Core's build, which is not needed here. */
function configuration(root) {
  const cli = process.env.BITCOINCLI ? "ENABLE_CLI=true\n" : "";
  return `[environment]
PACKAGE_NAME=Coracle
PACKAGE_BUGREPORT=
SRCDIR=${root}
BUILDDIR=${root}
EXEEXT=
RPCAUTH=${root}/share/rpcauth/rpcauth.py
[components]
ENABLE_BITCOIND=true
ENABLE_WALLET=true
USE_SQLITE=true
ENABLE_ZMQ=true
${cli}`;
}
