/** Lets a standby lead at once after a failover, without reading Bitcoin first. */
import type { Chain } from "@coracle/evm";
import type { ReplicatedLog } from "@coracle/lease-log";
import { epochOf } from "../leader/epoch.ts";
import type { BitcoinGate } from "../leader/gate.ts";

const MAX_STALE_MS = 10_000;

/**
 * Opens the gate once this process follows a living leader that has made a block in its epoch. That leader's gate is
 * open, and the log lets a standby lead only with all of its entries. Blocks that are replayed from the disk prove nothing.
 */
export function openOnceFollowing(
  gate: Pick<BitcoinGate, "isOpen" | "open">,
  log: Pick<ReplicatedLog, "status" | "subscribe">,
  chain: Pick<Chain, "head" | "subscribe">,
): void {
  const check = () => {
    if (gate.isOpen) return;
    const { id, role, epoch, inSync, staleMs } = log.status();
    const isFollowing = role === "replica" && inSync.includes(id) && staleMs <= MAX_STALE_MS;
    if (isFollowing && chain.head.number > 0n && epochOf(chain.head) === epoch) gate.open();
  };
  log.subscribe(check);
  chain.subscribe(check);
}
