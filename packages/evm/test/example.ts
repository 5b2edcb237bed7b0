/** The example in the package's README. It is compiled here, and `readme.system.test.ts` checks that both are the same. */

import { ChainNode, developmentGenesis, openChain, randomAccounts, signTransaction } from "../src/index.ts";

/** Makes a chain in this folder, pays one wei, and returns what the receiver has. */
export async function example(dir: string): Promise<bigint | undefined> {
  const [payer, receiver] = randomAccounts(2);
  if (!payer || !receiver) return undefined;
  const funds = { accounts: [payer], balance: 10n ** 18n };
  const genesis = developmentGenesis({ ...funds, chainId: 1337n, gasLimit: 30_000_000n, timestamp: 0n, fork: "osaka" });
  const chain = await openChain({ dir, genesis });
  const node = new ChainNode(chain);

  const fees = { gasLimit: 21_000n, maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 0n };
  const payment = {
    type: 2,
    chainId: 1337n,
    nonce: 0n,
    to: receiver.address,
    value: 1n,
    data: new Uint8Array(),
  } as const;
  node.submit(signTransaction({ ...payment, ...fees }, payer.privateKey).encoded);
  node.mine({ timestamp: 12n });

  const balance = chain.state.account(receiver.address)?.balance;
  await chain.close();
  return balance;
}
