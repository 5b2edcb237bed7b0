/** A Bitcoin node with a policy, an estimate and a mempool of its own. It holds the vault's next transaction, or none. */
import type { FeeMarket, MempoolEntry } from "../../../src/fees/rate.ts";
import type { Sent } from "../../bridge/sim/bitcoin.ts";

export type Policy = Pick<FeeMarket, "estimate" | "minRate" | "incrementalRate">;
export type Blocks = Omit<FeeMarket, keyof Policy>;

export class NodeModel {
  readonly policy: Policy;
  waiting: Sent | undefined;
  missedBlocks = 0;

  constructor(policy: Policy) {
    this.policy = policy;
  }

  /** Returns the reason if it refuses. All payouts spend the same head, so each conflicts with the one that waits. */
  accept(sent: Sent): string | undefined {
    const [old, fee] = [this.waiting, Number(sent.fee)];
    if (old?.id === sent.id) return undefined;
    if (fee < this.policy.minRate * sent.size) return "min relay fee not met";
    if (old && fee < Number(old.fee) + this.policy.incrementalRate * sent.size) return "insufficient fee";
    if (old && fee / sent.size <= Number(old.fee) / old.size) return "insufficient fee";
    [this.waiting, this.missedBlocks] = [sent, 0];
    return undefined;
  }

  get entry(): MempoolEntry | undefined {
    const { waiting, missedBlocks } = this;
    return waiting && { ...waiting, raw: waiting.bytes, descendantFees: waiting.fee, missedBlocks };
  }
}
