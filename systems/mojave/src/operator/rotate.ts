/** The operator's `rotate-key`: checks that a rotation is safe, and stores the new key for `leader/rotation.ts`. */

import { setImmediate } from "node:timers/promises";
import { addressOfKey, areEqual, type Bytes, toChecksumAddress } from "@coracle/evm";
import type { Bitcoin } from "../bitcoin/client.ts";
import { unspentCoins } from "../bridge/ledger/coins.ts";
import { rotatedScripts } from "../bridge/ledger/vaults.ts";
import { custodyIn } from "../custody/record.ts";
import { parseCustody } from "../custody/setting.ts";
import { MojaveError } from "../errors.ts";
import { keyHistoryIn, whyNotNext } from "../leader/rotation.ts";
import { waitForEvent } from "../leader/wait-for-event.ts";
import { configuredKey } from "../options/private-key.ts";
import { bitcoinChainName, recordNames } from "../records/names.ts";
import { policyIn } from "../records/policy.ts";
import type { Records } from "../records/records.ts";
import { whyStopped } from "../records/stop.ts";
import { POLICY_VERSION } from "../sequencer/command.ts";
import type { Sequencer } from "../sequencer/open.ts";
import { propose } from "../sequencer/propose.ts";
import { knowsLastCommitment, settledHeight } from "../settlement/status.ts";

export interface RotationResult {
  readonly account: string;
  readonly firstHeight: number;
  /** The rollup's first account. */
  readonly rollup: string;
}

interface Sources extends Pick<Sequencer, "log" | "records" | "state"> {
  readonly bitcoin?: Pick<Bitcoin, "isSpent"> | undefined;
}

const TIMEOUT_MS = 20_000;

/** Resolves once all sequencers that are in sync have the rotation. It may be repeated with the same key. */
export async function rotateKey(sources: Sources, text = ""): Promise<RotationResult> {
  const { log, records, state } = sources;
  const key = configuredKey(text, {});
  if (!key) throw new MojaveError("usage", "Give the new private key on standard input, as 32 bytes in hex.");
  const earlierRotation = rotationTo(records, key);
  if (earlierRotation) return earlierRotation;
  const reason = whyNotNext(records, addressOfKey(key)) ?? (await whyRotationIsUnsafe(sources));
  if (reason) throw new MojaveError("refused", reason);
  await propose(log, { kind: "records", changes: [[recordNames.nextKey, key]] });
  for (const signal = AbortSignal.timeout(TIMEOUT_MS); !signal.aborted;) {
    const rotation = rotationTo(records, key);
    if (rotation) return rotation;
    await waitForEvent(TIMEOUT_MS, signal, (wake) => state.subscribe(wake));
  }
  throw new MojaveError("unreachable", "No leader has taken the key yet, but one may. Keep it, and run this again.");
}

function rotationTo(records: Records, key: Bytes): RotationResult | undefined {
  const keyHistory = keyHistoryIn(records);
  const last = keyHistory?.rotations.at(-1);
  if (!keyHistory || !last || !areEqual(last.account, addressOfKey(key))) return undefined;
  const [account, rollup] = [toChecksumAddress(last.account), toChecksumAddress(keyHistory.first)];
  return { account, firstHeight: Number(last.firstHeight), rollup };
}

async function whyRotationIsUnsafe({ log, records, bitcoin }: Sources): Promise<string | undefined> {
  if (log.commandsVersion() < POLICY_VERSION) return "The key can be rotated once all sequencers are upgraded.";
  const stopped = whyStopped(records);
  if (stopped) return stopped;
  if (policyIn(records).dataFrom === 0) return "The key can be rotated only with BITCOIN_DATA.";
  if (!settledHeight(records))
    return "The key can be rotated once a commitment is settled. See: mojave-sequencer settlement";
  if (!(await areDepositsWithSigners(records)))
    return "The old key would still hold the deposits. Set CUSTODY first, and wait until the signers have all of them.";
  if (!bitcoin) return "The key can be rotated only with BITCOIN_URL.";
  const isKnown = await knowsLastCommitment(records, bitcoin);
  // The leader has gone on reading Bitcoin meanwhile.
  if (isKnown || whyStopped(records)) return whyStopped(records);
  return "The Bitcoin node's last commitment is not one that this rollup knows, and may have rotated the key already. Nothing was changed. Try again once the leader and its Bitcoin node have caught up: mojave-sequencer settlement";
}

async function areDepositsWithSigners(records: Records): Promise<boolean> {
  const [text, chain] = [custodyIn(records), bitcoinChainName(records)];
  if (!text || !chain) return false;
  if (parseCustody(text, chain).vaults[0].quorum) return true;
  if (rotatedScripts(records).length === 0) return false;
  // Many coins take several moves. Those without a script are still at the address of the sequencers' key.
  return (await unspentCoins(records, () => setImmediate())).every(({ script }) => script !== undefined);
}
