/** Contracts that make much of little gas, and a chain on which they have run. */
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { openChain } from "../../src/chain/open.ts";
import { accounts, folder, genesis, mineTransfers, transfer } from "../chain/support.ts";

/** Passes the same 64 KiB to one call after the other, for 125 gas each, until its gas is gone. */
export const ECHO = "0x5b5f5f620100005f61dead5afa505f56";
/** Writes 20 logs of 4 KiB. */
export const LOGS = `0x${"6110005fa0".repeat(20)}`;
export const ENDLESS = "0x5b5f56";

export async function heavyChain() {
  const dir = folder();
  const chain = await openChain({ dir: dir.path, genesis, isTemporary: true, finalityDistance: 0n });
  mineTransfers(chain, 25);
  const node = new ChainNode(chain, { now: () => 1_000_000, callerShare: 1 });
  const create = (nonce: number, code: string, gasLimit: bigint) =>
    node.submit(transfer(accounts[1]!, nonce, { to: undefined, data: fromHex(code), gasLimit }).encoded);
  const [logs, echo] = [create(0, LOGS, 1_000_000n), create(1, ECHO, 80_000n)].map(toHex);
  const { block } = node.mine({ timestamp: chain.head.timestamp + 1n });
  // These wait for a nonce that never comes, except for the first.
  for (const nonce of [0, 2, 3])
    node.submit(transfer(accounts[2]!, nonce, { data: new Uint8Array(40_000), gasLimit: 500_000n }).encoded);
  const close = () => chain.close().then(dir.remove);
  return { dir: dir.path, chain, node, block, logs, echo, close };
}
