/** A minimal JSON-RPC client for one node of a chain, for drills (fault-injection runs). */
import { encodeRequest, jsonRpc } from "@coracle/base/json-rpc";

export interface ChainPeer {
  /** The name of the node's pod. */
  readonly name: string;
  /** Calls a JSON-RPC method. Never rejects: returns undefined if there is no answer or a JSON-RPC error. */
  ask<T>(method: string, ...params: readonly unknown[]): Promise<T | undefined>;
}

/** A peer for a drill's consistency checks, which need an answer or an error. */
export interface CheckedPeer extends ChainPeer {
  /** Like `ask`, but rejects if there is no answer. Its timeout allows for a port-forward on a busy machine. */
  call<T>(method: string, ...params: readonly unknown[]): Promise<T | undefined>;
}

export interface PeerAddress {
  readonly host: string;
  readonly port: number;
}

const ASK_TIMEOUT_MS = 2000;
const CALL_TIMEOUT_MS = 20_000;
/** Drills ask for the largest responses that a node gives. */
const MAX_RESPONSE_BYTES = 256 << 20;

/** `addressOf` is called for each request, because restarted pods have new addresses. */
export const peerAt = (name: string, addressOf: () => PeerAddress | undefined): CheckedPeer => ({
  name,
  ask: (method, ...params) => call(addressOf(), method, params),
  async call<T>(method: string, ...params: readonly unknown[]) {
    const address = addressOf();
    return address && (await callAt<T>(address, method, params, CALL_TIMEOUT_MS)).result;
  },
});

async function call<T>(
  address: PeerAddress | undefined,
  method: string,
  params: readonly unknown[],
): Promise<T | undefined> {
  if (!address) return undefined;
  return (await callAt<T>(address, method, params, ASK_TIMEOUT_MS).catch(() => undefined))?.result;
}

/** Calls a JSON-RPC method. Rejects if there is no answer; a JSON-RPC error is returned as `error`. */
export async function callAt<T>(
  { host, port }: PeerAddress,
  method: string,
  params: readonly unknown[],
  timeoutMs: number,
): Promise<{ readonly result?: T; readonly error?: { readonly message: string } }> {
  const client = jsonRpc(`http://${host}:${port}`, { timeoutMs, maxResponseBytes: MAX_RESPONSE_BYTES });
  return client.send<T>(encodeRequest(method, params));
}

export const quantity = (value: number): string => `0x${value.toString(16)}`;
