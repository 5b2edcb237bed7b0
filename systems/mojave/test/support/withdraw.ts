import type { ChainNode, DevelopmentAccount, Receipt } from "@coracle/evm";
import { WITHDRAWALS_ADDRESS, withdrawalData } from "../../src/bridge/withdrawals/withdrawals.ts";
import { signedBy } from "./payments.ts";

/** The fields of a transaction that withdraws to this address on Bitcoin. */
export const withdrawalCall = (wei: bigint, to: string) => ({
  to: WITHDRAWALS_ADDRESS,
  value: wei,
  data: withdrawalData(to),
  gasLimit: 200_000n,
});

/** Makes a withdrawal, or `count` alike, and mines a block for them. */
export function withdraw(
  node: ChainNode,
  payer: DevelopmentAccount,
  satoshis: bigint,
  to: string,
  count = 1,
): readonly Receipt[] {
  const first = node.chain.state.account(payer.address)?.nonce ?? 0n;
  const call = withdrawalCall(satoshis * 10n ** 10n, to);
  for (let nonce = first; nonce < first + BigInt(count); nonce++)
    node.submit(signedBy(payer.privateKey, { ...call, chainId: node.chain.forks.chainId, nonce }));
  return node.mine({}).receipts;
}
