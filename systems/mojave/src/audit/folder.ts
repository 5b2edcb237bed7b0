/**
 * Audits the bridge from a sequencer's data folder, in a process of its own. Only reads, so the sequencer may run
 * meanwhile.
 */
import { existsSync } from "node:fs";
import type { AuditReport } from "@coracle/bridge";
import { type Bytes, openView } from "@coracle/evm";
import { connectBitcoin } from "../bitcoin/client.ts";
import { BitcoinError } from "../bitcoin/errors.ts";
import { type BitcoinAddress, rpcOf } from "../bitcoin/rpc.ts";
import { codeOf, MojaveError, messageOf } from "../errors.ts";
import { chainDirIn, recordsDirIn } from "../integrity/stores.ts";
import type { Network } from "../network/network.ts";
import { openRecords } from "../records/store.ts";
import { auditBridge, type Unspent } from "./audit.ts";

/** On the main network, a node needs minutes to go through all unspent outputs. */
const SCAN_TIMEOUT_MS = 3_600_000;
const SATOSHIS_PER_BTC = 1e8;

export async function auditFolder(dir: string, { genesis }: Network, address: BitcoinAddress): Promise<AuditReport> {
  if (!existsSync(recordsDirIn(dir)))
    throw new MojaveError("usage", `${dir} is no sequencer's folder. Run this in its pod, or name its --datadir.`);
  const view = await openView(chainDirIn(dir), genesis).catch((cause: unknown) => {
    if (codeOf(cause) !== "invalid-genesis") throw cause;
    throw new MojaveError("config", `${messageOf(cause)} Name it with --network or ETHREX_NETWORK.`, { cause });
  });
  const records = openRecords(recordsDirIn(dir), { isReadOnly: true });
  const unspent = (script: Bytes) => unspentAt(address, script);
  return auditBridge({ view, records, bitcoin: connectBitcoin(address), unspent }).finally(() => records.close());
}

interface UtxoScan {
  readonly success: boolean;
  /** The amounts are in BTC. */
  readonly unspents: readonly { readonly txid: string; readonly height: number; readonly amount: number }[];
}

export async function unspentAt(address: BitcoinAddress, script: Bytes): Promise<readonly Unspent[]> {
  const call = rpcOf({ ...address, timeoutMs: SCAN_TIMEOUT_MS });
  const scan = (await call("scantxoutset", ["start", [`raw(${Buffer.from(script).toString("hex")})`]])) as UtxoScan;
  if (!scan.success)
    throw new BitcoinError("error", "Somebody has aborted the Bitcoin node's scan of unspent outputs.");
  return scan.unspents.map(({ txid, height, amount }) => ({
    txid,
    height,
    satoshis: BigInt(Math.round(amount * SATOSHIS_PER_BTC)),
  }));
}
