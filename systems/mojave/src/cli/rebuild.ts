/** `mojave-sequencer rebuild`. */
import { createReadStream } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { writeErr } from "@coracle/base/terminal";
import { type ConfigOf, setting } from "@coracle/pod";
import type { Command } from "commander";
import { BITCOIN_OPTIONS, FIRST_REVEAL, FROM_HEIGHT, requireBitcoinAddress } from "../bitcoin/access.ts";
import { MojaveError } from "../errors.ts";
import { NETWORK } from "../options/common.ts";
import { addOptions } from "../options/table.ts";

const ABOUT = `Executes the blocks that are on Bitcoin, checks their hashes, and writes a backup to standard output. Restore it like any other:
the sequencers then go on after the last commitment. Stop them before you begin, if any still runs.

The sequencers' private key is not on Bitcoin. It comes from PRIVATE_KEY or PRIVATE_KEY_FILE, or from a backup of any age. If it was
rotated, or signers have named another (mojave-node takeover), the newest is needed.
The work needs as much room in TMPDIR as a sequencer's folder.

  mojave-sequencer rebuild --bitcoin.url URL > rollup`;

const OPTIONS = {
  ...NETWORK,
  ...BITCOIN_OPTIONS,
  ...FROM_HEIGHT,
  ...FIRST_REVEAL,
  backup: setting.string({
    placeholder: "<file>",
    help: "an earlier backup, for its key and its blocks; only later blocks are rebuilt",
  }),
  lastCommitment: setting.string({
    placeholder: "<txid>",
    help: "after a takeover: leave out the commitments after this one, because they are invalid",
  }),
};

type Settings = ConfigOf<typeof OPTIONS>;

export function addRebuildCommand(root: Command): void {
  const command = root.command("rebuild").summary("writes a backup from the blocks on Bitcoin").description(ABOUT);
  addOptions(command, OPTIONS).action(() => run(command.opts<Settings>()));
}

async function run(settings: Settings): Promise<void> {
  const address = requireBitcoinAddress(settings);
  if (process.stdout.isTTY)
    throw new MojaveError("usage", "A backup is not text: send it to a file, with mojave-sequencer rebuild > FILE");
  const { connectBitcoin } = await import("../bitcoin/client.ts");
  const { readNetwork } = await import("../network/network.ts");
  const { rebuildBackup } = await import("../rebuild/backup.ts");
  const { configuredKey } = await import("../options/private-key.ts");
  const [network, key] = [await readNetwork(settings.network), configuredKey(undefined, process.env)];
  const dir = await mkdtemp(join(tmpdir(), "mojave-rebuild-"));
  try {
    const chunks = rebuildBackup({
      ...{ dir, network, key, fromHeight: settings.fromHeight, bitcoin: connectBitcoin(address) },
      lastCommitment: settings.lastCommitment,
      firstReveal: settings.firstReveal,
      backup: settings.backup === undefined ? undefined : read(settings.backup),
      log: (text) => writeErr(`${text}\n`),
    });
    await pipeline(chunks, process.stdout, { end: false });
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** Opens the file only when it is read, so that an error reaches the reader. */
async function* read(file: string): AsyncGenerator<Uint8Array> {
  yield* createReadStream(file);
}
