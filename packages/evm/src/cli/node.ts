/** `evm node`: opens a chain, and serves its JSON-RPC until a signal stops it. */
import { once } from "node:events";
import { createReadStream, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { messageOf } from "@coracle/base";
import { joinHostPort } from "@coracle/base/address";
import type { Chain } from "../chain/chain.ts";
import type { NodeService } from "../chain/gateway.ts";
import { importBlocks } from "../chain/import.ts";
import { ChainNode } from "../chain/node.ts";
import { openChain } from "../chain/open.ts";
import { backendSource, localBackend } from "../chain/thread.ts";
import { DevelopmentNode } from "../dev/node.ts";
import { type DevelopmentSetup, storedGenesis } from "../dev/stored-genesis.ts";
import { machine } from "../dev/tokens.ts";
import { type ServeOptions, serveOnThisThread } from "../rpc/serve.ts";
import { serveRpc } from "../rpc/thread.ts";
import { developmentSetup } from "./development.ts";
import { UsageError } from "./errors.ts";
import { readGenesis } from "./genesis.ts";
import type { Values } from "./options.ts";
import { createOutput, type Output } from "./output.ts";
import { loadStateFile, readStateFiles, type StateFiles, startDumping } from "./state-file.ts";

const portRange = { min: 0, max: 65_535 };

interface Folder {
  readonly path: string;
  readonly isTemporary: boolean;
}

/** Runs a node until SIGINT or SIGTERM. */
export async function runNode(values: Values): Promise<void> {
  const isDevelopment = values.has("dev");
  if (isDevelopment === values.has("genesis"))
    throw new UsageError("Choose one: --dev for a chain of your own, or --genesis FILE for an existing one.");
  const listen = readPorts(values);
  const files = readStateFiles(values);
  const output = createOutput(values.has("json"), (text) => process.stdout.write(text));
  const stop = stopSignal();
  const folder = openFolder(values.text("data-dir"));
  try {
    const setup = isDevelopment
      ? setUpDevelopment(folder, values, output)
      : { genesis: await readGenesis(values.text("genesis") as string, folder.path, output), accounts: [] };
    await runChain(values, { folder, setup, output, stop, listen, files });
  } catch (error) {
    // An interrupted import throws the abort reason, which is no failure. Other errors are, such as a failed dump.
    if (error !== stop.reason) throw error;
  } finally {
    if (folder.isTemporary) rmSync(folder.path, { recursive: true, force: true });
  }
}

interface NodeResources {
  readonly listen: Pick<ServeOptions, "http" | "ws">;
  readonly files: StateFiles;
  readonly folder: Folder;
  readonly setup: DevelopmentSetup;
  readonly output: Output;
  readonly stop: AbortSignal;
}

async function runChain(values: Values, resources: NodeResources): Promise<void> {
  const { folder, setup, output, stop } = resources;
  const isDevelopment = values.has("dev");
  const chain = await openChain({
    dir: folder.path,
    genesis: setup.genesis,
    isTemporary: folder.isTemporary,
    ...(isDevelopment && {
      machine,
      // People take a snapshot, run a whole test suite, and then go back.
      history: Number.POSITIVE_INFINITY,
      keepsPreimages: true,
      finalityDistance: BigInt(values.number("finality", { min: 0, max: 1e6 }) ?? 0),
    }),
  });
  try {
    const file = values.text("import");
    if (file !== undefined) await importFile(chain, file, { output, stop });
    const node = new ChainNode(
      chain,
      isDevelopment ? { limits: { perSender: 10_000, allowUnprotected: true }, callerShare: 1 } : {},
    );
    if (!isDevelopment) return await serve(values, node.service, resources, chain);
    await runDevelopmentChain(values, node, resources);
  } finally {
    await chain.close();
  }
}

async function runDevelopmentChain(values: Values, node: ChainNode, resources: NodeResources): Promise<void> {
  const { setup, files, output } = resources;
  const seconds = values.number("block-time", { min: 1, max: 1e6 }) ?? 0;
  const development = new DevelopmentNode(node, {
    accounts: setup.accounts,
    miningIntervalMs: seconds * 1000,
    onError: (error) => output.note("warning", `Warning: no block can be mined: ${messageOf(error)}`),
  });
  if (files.load) loadStateFile(files.load, development, node.chain);
  const dumping = files.dump === undefined ? undefined : startDumping(files.dump, node.chain, files.intervalMs, output);
  development.start();
  try {
    await serve(values, development.service, resources, node.chain);
  } finally {
    development.stop();
    dumping?.stop();
  }
  // Skipped if the server failed to start: another node on the same port may be using the same file.
  dumping?.dump();
}

/** Serves JSON-RPC until `stop` aborts. */
async function serve(values: Values, service: NodeService, resources: NodeResources, chain: Chain): Promise<void> {
  const { folder, setup, output, stop } = resources;
  const server = await startServer(values, service, resources, chain).catch((error: Error) => {
    if (error.message.includes("EADDRINUSE"))
      throw new UsageError(`${error.message}. Choose another with --http-port or --ws-port; 0 takes any free one.`);
    throw error;
  });
  const url = (scheme: string, at: { host: string; port: number } | undefined) =>
    at && `${scheme}://${joinHostPort(at.host, at.port)}`;
  output.ready({
    http: url("http", server.http) as string,
    ws: url("ws", server.ws),
    chainId: chain.forks.chainId,
    block: chain.head.number,
    dir: folder.isTemporary ? undefined : folder.path,
    accounts: setup.accounts,
  });
  if (!stop.aborted) await once(stop, "abort");
  await server.stop();
}

async function startServer(values: Values, service: NodeService, resources: NodeResources, chain: Chain) {
  const { folder, setup, output, listen } = resources;
  const files = { dir: folder.path, config: setup.genesis.config };
  const access = { hosts: ["localhost", ...values.all("allow-host")], origins: values.all("allow-origin") };
  // The cap is geth's default.
  const limits = { gasCap: 50_000_000n };
  if (values.has("dev")) {
    // Tests send one request after the other. Waking a second thread for each would take longer than most of them.
    const tokens = new URL("../dev/tokens.js", import.meta.url).href;
    return serveOnThisThread(await localBackend(service, chain.reader, { ...files, machine: tokens }), {
      ...listen,
      access,
      limits: { ...limits, allowUnprotectedTxs: true, estimatesInNextBlock: true },
    });
  }
  const onExit = (error: Error | undefined) => {
    const reason = error?.message ?? "it ended";
    output.note("restarted", `The thread of JSON-RPC has died and is started again: ${reason}`, { reason });
  };
  return serveRpc({ backend: backendSource(service, files), ...listen, access, limits, onExit });
}

async function importFile(
  chain: Chain,
  file: string,
  { output, stop }: Pick<NodeResources, "output" | "stop">,
): Promise<void> {
  const { added, known } = await importBlocks(chain, createReadStream(file, { highWaterMark: 1 << 20 }), {
    signal: stop,
  });
  // The user vouches for the blocks of an imported file, so they are final.
  chain.finalize(chain.headHash);
  const text = `Imported ${added} blocks${known > 0 ? `; ${known} were here already` : ""}`;
  output.note("imported", text, { added, known });
}

function setUpDevelopment({ path, isTemporary }: Folder, values: Values, output: Output): DevelopmentSetup {
  const make = () => developmentSetup(values);
  if (values.has("mnemonic"))
    output.note(
      "warning",
      "Warning: whoever knows the words of --mnemonic has these accounts, and those of examples are public. Never send them real money.",
    );
  return isTemporary ? make() : storedGenesis(path, make);
}

function openFolder(wanted: string | undefined): Folder {
  if (wanted === undefined) return { path: mkdtempSync(join(tmpdir(), "evm-")), isTemporary: true };
  const path = resolve(wanted);
  mkdirSync(path, { recursive: true, mode: 0o700 });
  return { path, isTemporary: false };
}

function readPorts(values: Values): NodeResources["listen"] {
  const host = values.text("host") ?? (process.env.KUBERNETES_SERVICE_HOST ? "0.0.0.0" : "127.0.0.1");
  const ws = values.number("ws-port", portRange);
  const api = (name: "http-api" | "ws-api") =>
    values
      .text(name)
      ?.split(",")
      .map((each) => each.trim());
  return {
    http: { host, port: values.number("http-port", portRange) ?? 8545, api: api("http-api") },
    ws: ws === undefined ? undefined : { host, port: ws, api: api("ws-api") },
  };
}

function stopSignal(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => controller.abort());
  return controller.signal;
}
