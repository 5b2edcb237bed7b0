import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, onTestFinished } from "vitest";
import { encodeBlock } from "../../src/block/block.ts";
import type { Chain } from "../../src/chain/chain.ts";
import type { Genesis } from "../../src/chain/genesis.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { type ChainOptions, openChain } from "../../src/chain/open.ts";
import { accountOf, type DevelopmentAccount } from "../../src/dev/accounts.ts";
import { developmentGenesis } from "../../src/dev/genesis.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { signTransaction } from "../../src/transaction/codec.ts";
import type { TransactionFields } from "../../src/transaction/transaction.ts";
import type { Bytes } from "../../src/types.ts";

export const accounts = [1, 2, 3].map((digit) => accountOf(new Uint8Array(32).fill(digit)));
const gwei = 10n ** 9n;

export const genesis: Genesis = developmentGenesis({
  chainId: 7n,
  accounts,
  balance: 10n ** 20n,
  gasLimit: 30_000_000n,
  timestamp: 1_000n,
  fork: "osaka",
});

export function folder(): { readonly path: string; remove(): void } {
  const path = mkdtempSync(join(tmpdir(), "evm-test-"));
  return { path, remove: () => rmSync(path, { recursive: true, force: true }) };
}

/** A folder that is removed when the test ends. */
export function testFolder(): string {
  const { path, remove } = folder();
  onTestFinished(remove);
  return path;
}

/** A chain that is closed when the test ends. */
export async function openTestChain(options: Partial<ChainOptions> = {}): Promise<Chain> {
  const chain = await openChain({ dir: testFolder(), genesis, isTemporary: true, ...options });
  onTestFinished(() => chain.close());
  return chain;
}

/** A node, and the backend of JSON-RPC for it, that the tests of a file share. */
export async function openSharedNode(genesis: Genesis) {
  const { path, remove } = folder();
  const chain = await openChain({ dir: path, genesis, isTemporary: true, history: 1_000, finalityDistance: 0n });
  afterAll(() => chain.close().then(remove));
  const node = new ChainNode(chain, { limits: { allowUnprotected: true }, callerShare: 1 });
  return { node, backend: { ...node.service, chain: chain.reader, machine: { precompiles } } };
}

export function transfer(from: DevelopmentAccount, nonce: number, fields: Partial<TransactionFields> = {}) {
  return signTransaction(
    {
      type: 2,
      chainId: 7n,
      nonce: BigInt(nonce),
      gasLimit: 21_000n,
      to: accounts[1]?.address,
      value: 1n,
      data: new Uint8Array(),
      maxFeePerGas: 10n * gwei,
      maxPriorityFeePerGas: gwei,
      ...fields,
    },
    from.privateKey,
  );
}

/** Makes blocks with one transfer each, one second apart. */
export function mineTransfers(chain: Chain, count: number): readonly Bytes[] {
  const node = new ChainNode(chain, { now: () => 1_000_000 });
  const first = Number(chain.state.account(accounts[0]!.address)!.nonce);
  return Array.from({ length: count }, (_, index) => {
    node.submit(transfer(accounts[0]!, first + index).encoded);
    return encodeBlock(node.mine({ timestamp: chain.head.timestamp + 1n }).block);
  });
}
