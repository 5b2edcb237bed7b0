/** The JSON-RPC client with which sequencers call the signers of the bridge's multisig over HTTP. */
import { JsonRpcError, jsonRpc } from "@coracle/base/json-rpc";
import { MojaveError } from "../errors.ts";
import { bearerHeader } from "../options/token.ts";
import { MAX_ANSWER_BYTES, type RemoteSigner, SIGN_METHOD } from "./protocol.ts";

/** Has no parameters, and answers with `SignerStatus`. */
export const STATUS_METHOD = "moj_getSignerStatus";

export interface SignerStatus {
  /** Its public key, as `CUSTODY` names it. */
  readonly key: string;
  /** Its own `CUSTODY`. Undefined if it has none, and so does nothing. */
  readonly custody?: string;
  /** The last block of the rollup that it has derived from Bitcoin and verified. */
  readonly height?: number;
  /** Undefined until it has read Bitcoin, and if its `CUSTODY` lacks the vault. */
  readonly vault?: VaultStatus;
  /** The commitment with the newest block that it has verified, and when it would sign a takeover. */
  readonly lastCommitment?: { readonly txid: string; readonly blocksUntilTakeover: number };
  /** Set while a forced transaction is overdue. It then pays only what was settled before. */
  readonly censorship?: string;
  /** Why it would sign no payout now. */
  readonly problem?: string;
}

export interface VaultStatus {
  /** The multisig address that holds the coins now. */
  readonly address: string;
  /** The last block of Bitcoin that was read. */
  readonly bitcoinHeight: number;
  /** The vault's balance, and how much it lacks to back the rollup's coins. In satoshis, as decimal strings. */
  readonly held: string;
  readonly shortfall: string;
  /** Whether the signer's key is one of the vault's. */
  readonly isMember: boolean;
}

export interface SignerClient extends RemoteSigner {
  status(signal?: AbortSignal): Promise<SignerStatus>;
}

const STATUS_TIMEOUT_MS = 10_000;
/** Only a safeguard: the leader ends its requests sooner. */
const SIGN_TIMEOUT_MS = 120_000;

/** Calls reject with `unreachable`. */
export function connectSigner(url: string, token: string | undefined): SignerClient {
  const call = <T>(method: string, params: readonly unknown[], timeoutMs: number, signal?: AbortSignal) =>
    jsonRpc(url, { timeoutMs, maxResponseBytes: MAX_ANSWER_BYTES, headers: bearerHeader(token) })
      .call<T>(method, params, signal)
      .catch((cause: unknown) => {
        if (!(cause instanceof JsonRpcError)) throw cause;
        const isUnauthorized = cause.status === 401;
        const reason = isUnauthorized ? "SIGNER_TOKEN is not that of the signer" : cause.message;
        throw new MojaveError("unreachable", reason, { cause });
      });
  return {
    name: url,
    sign: (request, signal) => call(SIGN_METHOD, [request], SIGN_TIMEOUT_MS, signal),
    status: (signal) => call(STATUS_METHOD, [], STATUS_TIMEOUT_MS, signal),
  };
}
