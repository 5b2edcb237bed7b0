/** Makes the checks of a restore on the chunks of a snapshot, without storing the state. */
import { EMPTY } from "../bytes/bytes.ts";
import type { Bytes, Hash } from "../types.ts";
import { StateRestorer } from "./restore.ts";
import { ACCOUNT_NODE_PREFIX, ACCOUNT_PREFIX, isPermanent, type RowKey, SLOT_PREFIX } from "./rows.ts";
import type { BlockId } from "./versions.ts";

/** Chunks come in order, so the next one needs only the last account, the last slot, and the nodes above them. */
export function snapshotVerifier(root: Hash, block: BlockId): StateRestorer {
  const rows = new Map<RowKey, Bytes | undefined>();
  const codes = new Set<RowKey>();
  let [lastAccount, lastSlot] = ["", ""];
  const put = (key: RowKey, row: Bytes | undefined): void => {
    if (isPermanent(key)) codes.add(key);
    else rows.set(key, row);
    if (key[0] === ACCOUNT_PREFIX) lastAccount = key;
    else if (key[0] === SLOT_PREFIX) lastSlot = key;
  };
  const isNeeded = (key: RowKey): boolean =>
    (key[0] === ACCOUNT_PREFIX || key[0] === ACCOUNT_NODE_PREFIX ? lastAccount : lastSlot).startsWith(key.slice(1), 1);
  return new StateRestorer(
    {
      get: (key) => (codes.has(key) ? EMPTY : rows.get(key)),
      transact(change) {
        change({ put, clear: () => rows.clear(), setVersions: () => undefined });
        for (const key of rows.keys()) if (!isNeeded(key)) rows.delete(key);
      },
    },
    root,
    block,
  );
}
