/** `mojave-sequencer restore` and `compare-backup`. The last line that each prints is its result, in JSON. */

import { once } from "node:events";
import { createInterface } from "node:readline";
import { progressLine, wantsJsonLines } from "@coracle/backup";
import { pause } from "@coracle/base/async";
import { writeOut } from "@coracle/base/terminal";
import { addressOfKey, fromHex, toHex } from "@coracle/evm";
import { type ComparedBackup, compare, FORCE_ADVICE, findCommitments, missingCommitment } from "../backup/compare.ts";
import { type RestoreOptions, replaceByBackup, restoreBackup } from "../backup/copy.ts";
import { type ComparisonRequest, decodeExcerpt } from "../backup/excerpt.ts";
import { decodeBatch } from "../batch/batch.ts";
import { bitcoinAddress, requireBitcoinAddress } from "../bitcoin/access.ts";
import { type Bitcoin, connectBitcoin } from "../bitcoin/client.ts";
import { CATCH_UP, findLag } from "../bitcoin/lag.ts";
import { MojaveError, messageOf } from "../errors.ts";
import { readNetwork } from "../network/network.ts";
import { configuredKey } from "../options/private-key.ts";
import { catchUp } from "../rebuild/catch-up.ts";
import { withProgress } from "../rebuild/progress.ts";
import type { Records } from "../records/records.ts";
import { hasReachedBitcoin } from "../records/stop.ts";
import type { RestoreSettings } from "./restore-options.ts";

/** A node that has only just heard of a block has it after this time. */
const BLOCK_FETCH_MS = 5000;

const print = (line: string): void => writeOut(`${line}\n`);

const lagOf = (settings: RestoreSettings) =>
  findLag(requireBitcoinAddress(settings), settings["bitcoin.assumeCurrent"]);

function refuse(cause: unknown): never {
  const reason = messageOf(cause).replace(/\.?$/, ".");
  throw new MojaveError(
    "refused",
    `${reason} Nothing was replaced. As a last resort, coracle restore ${FORCE_ADVICE}`,
    { cause },
  );
}

export async function runRestore(settings: RestoreSettings): Promise<void> {
  const network = await readNetwork(settings.network);
  let restored = {};
  let caughtUp: string | undefined;
  const keptIn: string[] = [];
  const extend: RestoreOptions["extend"] = async (node, records) => {
    const bitcoin = await bitcoinFor(settings, records);
    const key = configuredKey(undefined, process.env);
    caughtUp = await catchUp(
      {
        network,
        bitcoin,
        key,
        committedBatch: settings.committedBatch,
        findLag: () => lagOf(settings),
        timeoutMs: settings.timeout * 1000,
        log: (line) => print(wantsJsonLines(process.env) ? progressLine(line) : line),
      },
      node,
      records,
    ).catch(refuse);
  };
  const options: RestoreOptions = {
    dir: settings.datadir,
    id: settings.id,
    network,
    extend: settings.catchUp ? extend : undefined,
    isForced: settings.catchUp === false,
    onRestored: (hash, vaults) => {
      restored = { hash: toHex(hash), vaults };
    },
    onKept: (dir) => keptIn.push(dir),
  };
  const height = await (settings.replace ? replaceByBackup : restoreBackup)(options, process.stdin);
  print(JSON.stringify({ height, ...restored, caughtUp, ...(keptIn.length > 0 && { keptIn }) }));
  // An open pipe would keep the program from ending.
  process.stdin.destroy();
}

/** The manifests name a Bitcoin node even where none is installed. Then they have no password for it. */
async function bitcoinFor(settings: RestoreSettings, records: Records): Promise<Bitcoin | undefined> {
  const address = bitcoinAddress(settings);
  if (!address) return undefined;
  const bitcoin = connectBitcoin(address);
  const isExpected = hasReachedBitcoin(records) || !(await address.credentials()).endsWith(":");
  return isExpected || (await bitcoin.tip().catch(() => undefined)) ? bitcoin : undefined;
}

export async function runComparison(settings: RestoreSettings): Promise<void> {
  const [line] = await once(createInterface({ input: process.stdin }), "line");
  process.stdin.destroy();
  const request: ComparisonRequest = JSON.parse(line);
  const records = decodeExcerpt(request.records);
  const batches = Array.from(records.list("batch/"), ([, value]) => decodeBatch(value));
  const backup: ComparedBackup = {
    chainId: (await readNetwork(settings.network)).chainId,
    firstAccount: fromHex(request.firstAccount),
    height: BigInt(request.height),
    records,
    hashAt: (height) => batches.find(({ last }) => last === height)?.hash,
  };
  const address = requireBitcoinAddress(settings);
  const nodeLag = (await lagOf(settings)) && (await pause(BLOCK_FETCH_MS).then(() => lagOf(settings)));
  const found = await findCommitments(withProgress(connectBitcoin(address), print), backup);
  const missing = missingCommitment(found, backup, request.committedBatch);
  const lag = nodeLag ?? (missing && `${missing}. ${CATCH_UP}`);
  const key = configuredKey(undefined, process.env);
  const given = [...(key ? [addressOfKey(key)] : []), ...(request.givenAccount ? [fromHex(request.givenAccount)] : [])];
  const obstacle = lag && `The Bitcoin node may be behind: ${lag}.`;
  print(JSON.stringify({ ...compare(found.reader, backup, given), ...(obstacle && { obstacle }) }));
}
