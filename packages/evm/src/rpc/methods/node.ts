/** The JSON-RPC methods that describe this node. */
import { toHex, toQuantity } from "../../bytes/hex.ts";
import { keccak256 } from "../../crypto/keccak.ts";
import { version } from "../../version.ts";
import { latest, oldestNumber, requireHeader } from "../block-id.ts";
import type { Context } from "../context.ts";
import { forkConfig } from "../fork-config.ts";
import { bytes } from "../parameters.ts";
import { type Methods, method, namespaces } from "./method.ts";

/** Describes what this node can answer. Blocks, transactions and receipts are pruned together, states earlier. */
function capabilities({ chain }: Context) {
  const { hash, value: header } = requireHeader(chain, latest);
  const all = { disabled: false, oldestBlock: toQuantity(oldestNumber(chain)) };
  const state = { disabled: false, oldestBlock: toQuantity(oldestState(chain, header.number)) };
  return {
    head: { number: toQuantity(header.number), hash: toHex(hash) },
    state,
    tx: all,
    logs: all,
    receipts: all,
    blocks: all,
    stateproofs: state,
  };
}

const lastOldestState = new WeakMap<Context["chain"], bigint>();

/** States are pruned from the oldest on, so a binary search finds the oldest that is kept. */
function oldestState(chain: Context["chain"], head: bigint): bigint {
  const hasState = (number: bigint) => {
    const hash = chain.hashAt(number);
    return hash !== undefined && chain.state(hash) !== undefined;
  };
  const known = lastOldestState.get(chain);
  if (known !== undefined && hasState(known) && (known === 0n || !hasState(known - 1n))) return known;
  let [first, last] = [0n, head];
  while (first < last) {
    const middle = (first + last) / 2n;
    if (hasState(middle)) last = middle;
    else first = middle + 1n;
  }
  lastOldestState.set(chain, first);
  return first;
}

export const nodeMethods: Methods = {
  eth_chainId: method([], ({ chain }) => toQuantity(chain.chainId)),
  eth_syncing: method([], async ({ backend }) => {
    const progress = await backend.network?.syncing();
    return progress
      ? Object.fromEntries(Object.entries(progress).map(([name, value]) => [name, toQuantity(value)]))
      : false;
  }),
  eth_config: method([], ({ chain }) => forkConfig(chain)),
  eth_capabilities: method([], capabilities),
  eth_protocolVersion: method([], () => "0x44"),
  eth_mining: method([], () => false),
  eth_hashrate: method([], () => "0x0"),
  net_version: method([], ({ chain }) => chain.chainId.toString()),
  net_listening: method([], () => true),
  net_peerCount: method([], async ({ backend }) => toQuantity((await backend.network?.peerCount()) ?? 0)),
  web3_clientVersion: method(
    [],
    () => `coracle/v${version}/${process.platform}-${process.arch}/node${process.versions.node}`,
  ),
  web3_sha3: method([bytes], (_, data) => toHex(keccak256(data))),
  rpc_modules: method([], ({ api }) =>
    Object.fromEntries(namespaces.filter((name) => api?.has(name) ?? true).map((name) => [name, "1.0"])),
  ),
};
