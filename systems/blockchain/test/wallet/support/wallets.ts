/** Wallets on a test chain, in a temporary folder. */
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { scriptOfAddress } from "../../../src/address/address.ts";
import { regtest } from "../../../src/consensus/params.ts";
import type { WalletConfig } from "../../../src/wallet/config.ts";
import { type ChainWallets, openWallets } from "../../../src/wallet/wallets.ts";
import { newTempDir } from "../../support/temp-dir.ts";
import { TestChain, TestPool } from "./chain.ts";

/** The script of an address that belongs to no wallet. */
export const elsewhere = scriptOfAddress("mipcBbFg9gMiCh81Kj8tqqdgoZub1ZJRfn", regtest);
export const strangersAddress = "mipcBbFg9gMiCh81Kj8tqqdgoZub1ZJRfn";

export interface TestNode {
  readonly chain: TestChain;
  readonly pool: TestPool;
  readonly wallets: ChainWallets;
  readonly path: string;
  readonly config: WalletConfig;
  readonly clock: { now: number };
  /** The same node after a restart of the wallets. */
  reopen(): Promise<TestNode>;
  scriptOf(address: string): Buffer;
  /** Mines empty blocks whose rewards go to no wallet. */
  deepen(blocks: number): void;
}

export async function openNode(options: Partial<WalletConfig> = {}): Promise<TestNode> {
  const clock = { now: 1_700_000_000_000 };
  const chain = new TestChain();
  const pool = new TestPool(chain);
  const config: WalletConfig = {
    network: regtest,
    chain,
    pool,
    now: () => clock.now,
    random: () => 0,
    cost: { n: 1024, r: 8, p: 1 },
    gapLimit: 20,
    ...options,
  };
  return start(join(await newTempDir(), "wallets", "wallets.dat"), config, { chain, pool, clock });
}

async function start(
  path: string,
  config: WalletConfig,
  parts: { readonly chain: TestChain; readonly pool: TestPool; readonly clock: { now: number } },
): Promise<TestNode> {
  const wallets = await openWallets(path, config);
  onTestFinished(() => wallets.close());
  return {
    ...parts,
    wallets,
    path,
    config,
    reopen: async () => {
      await wallets.close();
      return start(path, config, parts);
    },
    scriptOf: (address) => scriptOfAddress(address, regtest),
    deepen: (blocks) => {
      for (let count = 0; count < blocks; count++) parts.chain.mine(elsewhere, [], parts.pool);
    },
  };
}
