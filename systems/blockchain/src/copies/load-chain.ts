/** Builds a chain's database from a copy. Every block is validated as if a peer had sent it. */
import { existsSync } from "node:fs";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { sizeOfFolder } from "@coracle/base/disk";
import { renameDurably } from "@coracle/base/files";
import { Quarantine } from "@coracle/base/integrity";
import { loadConfig, podIdentity, privateFolder, silentLogger } from "@coracle/pod";
import { lockFolder } from "@coracle/wal";
import type { Chain } from "../chain/types.ts";
import { BlockchainError, messageOf } from "../errors.ts";
import { FILTERS_FOLDER } from "../indexes/open-filters.ts";
import { MEMPOOL_FILE } from "../mempool/open-mempool.ts";
import { CleanupStack } from "../node/cleanup-stack.ts";
import { openOffline } from "../node/open-node.ts";
import { chainFolderOf, nodeDir, type OpenNodeOptions } from "../node/options.ts";
import { LAST_TIP_FILE } from "../node/repair/last-tip.ts";
import { discardReplacement } from "../node/repair/replacement.ts";
import { type NodeSettings, SETTINGS } from "../node/settings.ts";
import { noteRestore } from "../node/witness.ts";
import { type Block, decodeBlock } from "../primitives/block.ts";
import { hashText } from "../primitives/hash.ts";
import { type ChainStream, refusedCopy } from "./chain-stream.ts";

type Log = (line: string) => void;

const LOG_EVERY_MS = 5000;

/** Makes the checks of a restore, in a temporary folder within `scratch`. Resolves with the bytes that it took. */
export async function checkChain(copy: ChainStream, scratch: string, log: Log): Promise<number> {
  const settings = loadConfig(SETTINGS, { argv: ["--network", copy.tip.network], env: {} });
  const dir = await mkdtemp(join(scratch, "blockchain-check-"));
  try {
    await build(optionsOf(settings), dir, copy, log);
    return await sizeOfFolder(dir);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/**
 * Replaces a stopped node's chain, once the whole copy is validated. The old one stays as `chain.replaced` until the next
 * restore, or with `keepsOld` as `chain.kept-TIME` for good. Resolves with all folders of the latter kind.
 */
export async function replaceChain(
  settings: NodeSettings,
  copy: ChainStream,
  log: Log,
  { keepsOld = false } = {},
): Promise<readonly string[]> {
  if (copy.tip.network !== settings.network)
    throw refusedCopy(`it is of the network ${copy.tip.network}, and this node is on ${settings.network}`);
  const options = optionsOf(settings);
  const dir = nodeDir(options);
  const draft = join(dir, "restore");
  await privateFolder(dir);
  const unlock = await lockFolder(dir);
  try {
    await rm(draft, { recursive: true, force: true });
    await build(options, draft, copy, log);
    const chain = join(dir, chainFolderOf(options));
    if (keepsOld && existsSync(chain)) await renameDurably(chain, `${chain}.kept-${Date.now()}`);
    await install(draft, dir, chainFolderOf(options));
    await noteRestore(dir);
    return (await readdir(dir)).map((name) => join(dir, name)).filter((path) => path.startsWith(`${chain}.kept-`));
  } finally {
    await rm(draft, { recursive: true, force: true }).finally(unlock);
  }
}

const optionsOf = (settings: NodeSettings): OpenNodeOptions => ({
  settings,
  logger: silentLogger,
  identity: podIdentity({}),
  env: {},
  // Only pruning needs the wallets, to keep their payments.
  tuning: { hasWallets: settings.prune !== 0 },
  onStop: () => undefined,
});

async function build(options: OpenNodeOptions, dir: string, { tip, blocks }: ChainStream, log: Log): Promise<void> {
  const cleanup = new CleanupStack(options.logger);
  try {
    const chain = await openOffline(options, dir, cleanup);
    let loggedAt = performance.now();
    for await (const bytes of blocks) {
      await append(chain, bytes);
      if (performance.now() - loggedAt < LOG_EVERY_MS) continue;
      loggedAt = performance.now();
      log(`validated ${chain.tip.height} of ${tip.height} blocks`);
    }
    if (chain.tip.height !== tip.height || hashText(chain.tip.hash) !== tip.hash)
      throw refusedCopy("its blocks do not lead to the hash that it names");
    await chain.makeDurable();
  } finally {
    await cleanup.close();
  }
}

async function append(chain: Chain, bytes: Buffer): Promise<void> {
  const height = chain.tip.height + 1;
  const result = await chain.addBlock(decode(bytes, height), { moreFollow: true });
  if (result.ok) return;
  if (result.fault === "refused" || result.fault === "early")
    throw new BlockchainError(
      "refused",
      `Block ${height} can't be stored (${result.reason}). Check this machine's free space and its clock.`,
    );
  throw refusedCopy(`block ${height} is invalid (${result.reason})`);
}

function decode(bytes: Buffer, height: number): Block {
  try {
    return decodeBlock(bytes);
  } catch (error) {
    throw refusedCopy(`block ${height} is damaged (${messageOf(error)})`);
  }
}

async function install(draft: string, dir: string, chainFolder: string): Promise<void> {
  const chain = join(dir, chainFolder);
  const replaced = `${chain}.replaced`;
  // Without the note, no node has run since the last restore. A second attempt must not discard what the first kept.
  const isRepeated = existsSync(replaced) && !existsSync(join(dir, LAST_TIP_FILE));
  if (existsSync(chain) && !isRepeated) {
    await rm(replaced, { recursive: true, force: true });
    await renameDurably(chain, replaced);
  }
  for (const name of [chainFolder, FILTERS_FOLDER, LAST_TIP_FILE, MEMPOOL_FILE])
    await rm(join(dir, name), { recursive: true, force: true });
  await discardReplacement(dir);
  await (await Quarantine.open(dir)).clear();
  for (const name of [FILTERS_FOLDER, chainFolder])
    if (existsSync(join(draft, name))) await renameDurably(join(draft, name), join(dir, name));
}
