/** A drop-in `bitcoind` for tools that start one: runs this node with Bitcoin Core's options and data directory. */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { monitorIntegrity, type PodIdentity, podIdentity, privateFolder, runPod } from "@coracle/pod";
import { endWithReader, outliveReader } from "@coracle/pod/output";
import { setPrivateUmask } from "@coracle/pod/private-files";
import { reasonOf } from "@coracle/pod/reason";
import { Registry } from "prom-client";
import { BlockchainError } from "../errors.ts";
import { shrinkBufferPool } from "../node/runtime.ts";
import { NodeSupervisor } from "../node/supervisor.ts";
import { VERSION } from "../node/version.ts";
import { reportStart, startInBackground } from "./daemon.ts";
import { openDebugLog } from "./debug-log.ts";
import { notifyCommands } from "./notify.ts";
import { NO_EFFECT_REASONS, OPTIONS } from "./options.ts";
import { type Options, readOptions } from "./read-options.ts";
import { nodeFolder, settingsOf, tuningOf } from "./settings.ts";
import { highFees } from "./wallet-defaults.ts";

/** Resolves once the node serves. Never rejects: an error is printed on standard error, and the exit code is 1. */
export async function bitcoind(argv: readonly string[] = process.argv.slice(2)): Promise<void> {
  setPrivateUmask();
  if (argv.some((word) => /^--?(version|help|h|\?)$/.test(word))) {
    endWithReader(); // Exits quietly if the pipe of standard output is closed, as by `| head`.
    process.stdout.write(
      argv.some((word) => word.endsWith("version")) ? VERSION_TEXT : `${VERSION_TEXT}\n${helpText()}`,
    );
    return;
  }
  outliveReader(); // A running node must survive a closed pipe of its output.
  try {
    await run(argv);
    await reportStart({});
  } catch (error) {
    await reportStart({ error: reasonOf(error) });
    process.stderr.write(`Error: ${reasonOf(error)}\n`);
    process.exit(1);
  }
}

async function run(argv: readonly string[]): Promise<void> {
  shrinkBufferPool();
  const { options, notes, warnings } = readOptions(argv);
  for (const warning of warnings) process.stderr.write(`${warning}\n`);
  if (options.daemon || options.daemonwait) return startInBackground(argv, options.printtoconsole);
  const folder = await openFolder(options);
  const [settings, tuning] = [settingsOf(options), tuningOf(options)];
  const log = openDebugLog({
    path: options.debuglogfile === "0" ? undefined : resolve(folder, options.debuglogfile || "debug.log"),
    printsToConsole: options.printtoconsole ?? true,
    isDetailed: (options.debug ?? []).some((category) => category !== "0" && category !== "none"),
  });
  const { logger } = log;
  for (const note of notes) logger.info(note);
  for (const warning of highFees(options)) logger.warn(warning);
  const pidPath = resolve(folder, options.pid || "bitcoind.pid");
  // Until the pod runtime below exists, JSON-RPC's `stop` can only send the signal.
  const pod = { stop: (): void => void process.kill(process.pid, "SIGTERM") };
  const identity: PodIdentity = podIdentity({});
  const supervisor = await NodeSupervisor.open({
    settings,
    tuning,
    logger,
    identity,
    env: {},
    onStop: () => pod.stop(),
    onServing: (node) => notifyCommands(node, options, logger),
    waitsForPeers: false,
  });
  await supervisor.start();
  writeFileSync(pidPath, `${process.pid}\n`);
  // As Bitcoin Core, this program has no port for probes and metrics.
  const health = { metrics: new Registry(), ready: () => () => undefined, serveJson: () => undefined };
  const monitor = monitorIntegrity({ source: supervisor, health, logger, member: identity.name, prefix: "blockchain" });
  monitor.start();
  const stop = async (): Promise<void> => {
    await monitor.stop();
    await supervisor.stop();
    rmSync(pidPath, { force: true });
  };
  const runtime = await runPod({ logger, drainMs: 0, phases: [{ name: "node", stop }] });
  runtime.supervise("node", () => supervisor.run());
  pod.stop = () => void runtime.stop("as JSON-RPC says");
}

/** Refuses a folder with Bitcoin Core's own blocks: the two programs store them differently. */
async function openFolder(options: Options): Promise<string> {
  const { datadir = "" } = options;
  if (!existsSync(datadir))
    throw new BlockchainError("config", `Specified data directory "${datadir}" does not exist.`);
  const folder = nodeFolder(options);
  if (existsSync(join(folder, "blocks", "blk00000.dat")))
    throw new BlockchainError("config", `${folder} has the blocks of Bitcoin Core: name another -datadir`);
  await privateFolder(folder);
  await mkdir(join(folder, "wallets"), { recursive: true });
  return folder;
}

const VERSION_TEXT = `Coracle ${VERSION}: a node with the options, files and JSON-RPC of Bitcoin Core 27's bitcoind\n`;

const helpText = (): string =>
  `Usage: bitcoind -datadir=<dir> -regtest [options]

Options as in Bitcoin Core, also in <dir>/bitcoin.conf:
  ${Object.keys(OPTIONS)
    .map((name) => `-${name}`)
    .join(" ")}

Without effect here:
  ${[...NO_EFFECT_REASONS.keys()].map((name) => `-${name}`).join(" ")}
`;
