/**
 * Audits the bridge from a sequencer's data folder, in a process of its own. Only reads, so the sequencer may run
 * meanwhile.
 */
import { existsSync } from "node:fs";
import type { AuditReport } from "@coracle/bridge";
import { type Bytes, openView } from "@coracle/evm";
import { connectBitcoin } from "../bitcoin/client.ts";
import type { BitcoinAddress } from "../bitcoin/rpc.ts";
import { unspentAt } from "../bitcoin/utxos.ts";
import { codeOf, MojaveError, messageOf } from "../errors.ts";
import { chainDirIn, recordsDirIn } from "../integrity/stores.ts";
import type { Network } from "../network/network.ts";
import { openRecords } from "../records/store.ts";
import { auditBridge } from "./audit.ts";

export async function auditFolder(dir: string, { genesis }: Network, address: BitcoinAddress): Promise<AuditReport> {
  if (!existsSync(recordsDirIn(dir)))
    throw new MojaveError("usage", `${dir} is no sequencer's folder. Run this in its pod, or name its --datadir.`);
  const view = await openView(chainDirIn(dir), genesis).catch((cause: unknown) => {
    if (codeOf(cause) !== "invalid-genesis") throw cause;
    throw new MojaveError("config", `${messageOf(cause)} Name it with --network or ETHREX_NETWORK.`, { cause });
  });
  const records = openRecords(recordsDirIn(dir), { isReadOnly: true });
  const unspent = (...scripts: readonly Bytes[]) => unspentAt(address, ...scripts);
  return auditBridge({ view, records, bitcoin: connectBitcoin(address), unspent }).finally(() => records.close());
}
