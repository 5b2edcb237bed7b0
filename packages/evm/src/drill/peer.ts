/** A minimal JSON-RPC client for one node of a chain, for drills (fault-injection runs). */
import { encodeRequest, jsonRpc } from "@coracle/base/json-rpc";

/** A node of the chain, as drills use it. */
export interface ChainPeer {
  /** The name of the node's pod. */
  readonly name: string;
  /** Calls a JSON-RPC method. Never rejects: returns undefined if there is no answer or the call was refused. */
  ask<T>(method: string, ...params: readonly unknown[]): Promise<T | undefined>;
}

/** A node that checks can ask too. */
export interface CheckedPeer extends ChainPeer {
  /** Like `call`, but waits long enough for a forwarded port to open on a busy machine, and rejects without an answer. */
  call<T>(method: string, ...params: readonly unknown[]): Promise<T | undefined>;
}

export interface PeerAddress {
  readonly host: string;
  readonly port: number;
}

const ANSWER_MS = 2000;
const CHECK_MS = 20_000;
/** Drills ask for the largest responses that a node gives. */
const MAX_RESPONSE_BYTES = 256 << 20;

/** `addressOf` is called for each request, because restarted pods have new addresses. */
export const peerAt = (name: string, addressOf: () => PeerAddress | undefined): CheckedPeer => ({
  name,
  ask: (method, ...params) => call(addressOf(), method, params),
  async call<T>(method: string, ...params: readonly unknown[]) {
    const address = addressOf();
    return address && (await callAt<T>(address, method, params, CHECK_MS)).result;
  },
});

async function call<T>(
  address: PeerAddress | undefined,
  method: string,
  params: readonly unknown[],
): Promise<T | undefined> {
  if (!address) return undefined;
  return (await callAt<T>(address, method, params, ANSWER_MS).catch(() => undefined))?.result;
}

/** Calls a JSON-RPC method. Rejects if there is no answer; a refusal is an answer. */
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
