/**
 * All precompiles of the chain. The machines of both threads use this table. The thread of JSON-RPC imports this module
 * by its URL, because functions can't be sent to it.
 */

import { compiledUrl } from "@coracle/base/threads";
import { type Address, type HostPrecompile, type MachineExtensions, toHex } from "@coracle/evm";
import { assetsBridge } from "./assets-bridge/assets-bridge.ts";
import { btc } from "./btc.ts";
import { maintenance } from "./maintenance.ts";
import { selectorOf } from "./precompile.ts";
import { unimplementedPrecompiles } from "./unimplemented.ts";
import { upgrade } from "./upgrade.ts";
import { validatorPool } from "./validator-pool/pool.ts";

const precompiles: readonly { readonly address: Address; readonly run: HostPrecompile }[] = [
  btc,
  validatorPool,
  assetsBridge,
  maintenance,
  upgrade,
  ...unimplementedPrecompiles,
];

/** The value for `ChainOptions.machine`. */
export const machine: MachineExtensions = {
  hostPrecompiles: new Map(precompiles.map(({ address, run }) => [toHex(address).slice(2), run])),
  startCalls: [{ to: validatorPool.address, data: selectorOf("noteBlock", []) }],
};

/** The URL for `backendSource`. */
export const machineUrl = compiledUrl("./precompiles.js", import.meta.url).href;
