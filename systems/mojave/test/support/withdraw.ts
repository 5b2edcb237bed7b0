import { type ChainNode, type DevelopmentAccount, type Receipt, signTransaction } from "@coracle/evm";
import { WITHDRAWALS_ADDRESS, withdrawalData } from "../../src/bridge/withdrawals.ts";

const WEI_PER_SATOSHI = 10n ** 10n;

/** Makes a withdrawal, or `count` alike, and mines a block for them. */
export function withdraw(
  node: ChainNode,
  payer: DevelopmentAccount,
  satoshis: bigint,
  to: string,
  count = 1,
): readonly Receipt[] {
  const first = node.chain.state.account(payer.address)?.nonce ?? 0n;
  const fees = { gasLimit: 200_000n, maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 0n };
  const call = { to: WITHDRAWALS_ADDRESS, value: satoshis * WEI_PER_SATOSHI, data: withdrawalData(to) };
  const fields = { type: 2, chainId: node.chain.forks.chainId, ...call, ...fees } as const;
  for (let nonce = first; nonce < first + BigInt(count); nonce++)
    node.submit(signTransaction({ ...fields, nonce }, payer.privateKey).encoded);
  return node.mine({}).receipts;
}
