/** Finds out which key a rebuilt rollup goes on with: the newest that its backup or Bitcoin knows of. */

import { addressOfKey, areEqual, type Bytes, toChecksumAddress } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { accountAt, extendsHistory, hasSuccessor, type KeyHistory, withTakeover } from "../leader/key-history.ts";
import { keyHistoryChanges, keyHistoryIn, newestKey } from "../leader/rotation.ts";
import { recordNames } from "../records/names.ts";
import type { RecordStore } from "../records/records.ts";
import type { MinedCommitment } from "../settlement/reader.ts";
import type { MinedTakeover } from "../settlement/takeover.ts";

/** Records the rotations that Bitcoin has and the records lack. `given` is the operator's key. */
export function adoptKeyHistory(
  records: RecordStore,
  onBitcoin: KeyHistory | undefined,
  given: Bytes | undefined,
): void {
  const known = keyHistoryIn(records);
  if (!onBitcoin || extendsHistory(known, onBitcoin)) {
    const own = [newestKey(records), records.get(recordNames.key)];
    if (given && !own.some((key) => key && areEqual(key, given)))
      throw new MojaveError("usage", "The backup has another key than the one given.");
    return;
  }
  const account = toChecksumAddress(accountAt(onBitcoin));
  if (!extendsHistory(onBitcoin, known))
    throw new MojaveError("refused", `On Bitcoin the key was rotated to ${account}, and in the backup to another.`);
  if (!given || !areEqual(addressOfKey(given), accountAt(onBitcoin)))
    throw new MojaveError(
      "usage",
      `The sequencers' key has been rotated. Set PRIVATE_KEY_FILE to that of ${account}, or name a newer --backup.`,
    );
  records.write(keyHistoryChanges(onBitcoin, given));
}

/** Makes the key that signers have named the newest, from the block after the commitment `last` on. */
export function adoptTakeover(
  records: RecordStore,
  takeover: MinedTakeover,
  last: MinedCommitment,
  given: Bytes | undefined,
): void {
  if (hasSuccessor(keyHistoryIn(records), takeover)) return;
  if (!given || !areEqual(addressOfKey(given), takeover.account))
    throw new MojaveError(
      "usage",
      `Signers have named new sequencers. Set PRIVATE_KEY_FILE to the key of ${toChecksumAddress(takeover.account)}.`,
    );
  records.write(keyHistoryChanges(withTakeover(last.keyHistory, takeover, last.batch.last + 1n), given));
}
