/** Names the payment that ends a shortfall, for `coracle cover`. */
import { type AuditReport, btc } from "@coracle/bridge";
import type { EthereumIdentity } from "../bridge/identity.ts";

/** `lost` is the sum of the payouts whose withdrawals a restore has lost. Nothing else explains a shortfall. */
export function coverOf(
  { shortfall, differences }: Pick<AuditReport, "shortfall" | "differences">,
  { chainId, bridge, token }: EthereumIdentity,
  lost: bigint,
): Pick<AuditReport, "cover"> {
  if (shortfall === "0") return {};
  // An ordinary transfer. A deposit would mint as much as it brings.
  const command = `cast send ${token} 'transfer(address,uint256)' ${bridge} ${shortfall} --chain ${chainId} --interactive  # once: the audit sees it when it is final`;
  const unexplained = BigInt(shortfall) - lost;
  const doubts = [
    ...differences.map(({ direction, id, problem }) => `${direction} ${id} ${problem}`),
    ...(unexplained > 0n ? [`no restore explains ${btc(unexplained)} of the shortfall`] : []),
  ];
  return { cover: { payments: [{ amount: shortfall, account: bridge, command }], doubts } };
}
