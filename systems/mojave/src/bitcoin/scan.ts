/**
 * Calls `scantxoutset`. On the main network that takes minutes, and its result goes only to the caller that began it. A
 * gateway gives up sooner, while the node scans on and refuses other scans. So a scan is not repeated like other calls.
 */
import { JsonRpcError } from "@coracle/base/json-rpc";
import { BitcoinError } from "./errors.ts";
import { type BitcoinAddress, rpcOf } from "./rpc.ts";

const SCAN_TIMEOUT_MS = 3_600_000;
/** Bitcoin Core's RPC_INVALID_PARAMETER, which it also gives while another scan runs. */
const SCAN_IN_PROGRESS = -8;
/** The last one is Cloudflare's. */
const TIMEOUT_STATUSES = [408, 504, 524];
const BAD_GATEWAY = 502;

const statusOf = ({ cause }: BitcoinError): number => (cause instanceof JsonRpcError && cause.status) || 0;
const hasTimedOut = (error: BitcoinError): boolean => TIMEOUT_STATUSES.includes(statusOf(error));
const mayHaveBegun = (error: BitcoinError): boolean =>
  error.kind === "away" || statusOf(error) === BAD_GATEWAY || hasTimedOut(error);

/** Resolves with the node's answer. Rejects with `lost` if the node is there, but that answer will not arrive. */
export async function runScan(address: BitcoinAddress, descriptors: readonly string[], signal?: AbortSignal) {
  const call = rpcOf({ ...address, timeoutMs: SCAN_TIMEOUT_MS }, (error) => !mayHaveBegun(error));
  try {
    return await call("scantxoutset", ["start", descriptors], signal);
  } catch (error) {
    if (!(error instanceof BitcoinError) || !(mayHaveBegun(error) || error.rpcCode === SCAN_IN_PROGRESS)) throw error;
    throw explain(error, await scanProgress(address, signal));
  }
}

/** In percent. Undefined if no scan runs, or the node does not tell. */
async function scanProgress(address: BitcoinAddress, signal?: AbortSignal): Promise<number | undefined> {
  try {
    return ((await rpcOf(address)("scantxoutset", ["status"], signal)) as { progress: number } | null)?.progress;
  } catch (error) {
    if (!(error instanceof BitcoinError) || error.code === "unreachable") throw error;
    return undefined;
  }
}

function explain(cause: BitcoinError, percent: number | undefined): BitcoinError {
  if (percent === undefined && !hasTimedOut(cause)) return cause;
  const progress = percent === undefined ? "" : ` at ${Math.floor(percent)} %`;
  if (cause.rpcCode === SCAN_IN_PROGRESS)
    return new BitcoinError("error", `The Bitcoin node must first end another scantxoutset, which is${progress}.`, {
      rpcCode: cause.rpcCode,
    });
  return new BitcoinError(
    "lost",
    `The call of scantxoutset was cut off${progress}, probably by a gateway before the Bitcoin node. Raise its timeout, or set BITCOIN_URL to the node itself.`,
    { cause },
  );
}
