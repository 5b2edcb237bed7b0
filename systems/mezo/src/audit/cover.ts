/** Names the payment that ends a shortfall, for `coracle cover`. */
import { type AuditReport, btc } from "@coracle/bridge";
import type { LockedEvent } from "../bridge/events.ts";
import type { EthereumIdentity } from "../bridge/identity.ts";
import type { EthereumSide } from "./ethereum-side.ts";

/** What is left of a loss after all transfers to the contract that were no deposits. `locks` has the oldest last. */
export async function uncoveredPart(
  loss: bigint,
  ethereum: EthereumSide,
  locks: readonly LockedEvent[],
): Promise<bigint> {
  const received = await ethereum.received(locks.at(-1)?.block ?? 0);
  const covered = locks.reduce((rest, { amount }) => rest - amount, received);
  // Below 0, the provider has left out logs, so nothing is known to be uncovered.
  return covered < 0n || covered > loss ? 0n : loss - covered;
}

/** `lost` is what restores have lost, and nobody has covered yet. Nothing else explains a shortfall. */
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
