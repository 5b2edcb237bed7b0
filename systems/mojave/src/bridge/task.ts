/**
 * The leader's task that moves coins between Bitcoin and the rollup. It is a single loop, so that nothing else assigns
 * numbers to credits.
 */
import { areEqual, type Bytes, EMPTY } from "@coracle/evm";
import type { Bitcoin } from "../bitcoin/client.ts";
import { decodeTrail, encodeTrail, nextBlocks, startTrail, type Trail } from "../bitcoin/follow.ts";
import { bitcoinKey, taprootOf } from "../bitcoin/keys.ts";
import { onSameChain } from "../bitcoin/same-chain.ts";
import type { LeaderTask, Term } from "../leader/task.ts";
import { recordNames } from "../records/names.ts";
import type { RecordChange } from "../records/records.ts";
import { DEFAULT_CONFIRMATIONS } from "../settlement/committer.ts";
import { afterBlocks, afterUndoing } from "./coins.ts";
import { type Backing, requireFit } from "./fitness.ts";
import { Payer, type PayerOptions } from "./payer.ts";

export interface BridgeOptions extends PayerOptions, Backing {
  /** The number of confirmations on Bitcoin after which a payment counts. Default: 6. */
  readonly confirmations?: number;
  /** How often Bitcoin is checked, in milliseconds. Default: 5 seconds. */
  readonly everyMs?: number;
}

/** Converts deposits to credits, and pays withdrawals on Bitcoin. */
export const createBridge = (options: BridgeOptions): LeaderTask => ({
  name: "bridge",
  isVital: false,
  run: async (term) => {
    const { everyMs = 5_000, confirmations = DEFAULT_CONFIRMATIONS } = options;
    const bitcoin = onSameChain(options.bitcoin, term);
    const { chain } = await bitcoin.tip();
    await requireFit(term, chain, options);
    const key = bitcoinKey(term.key, "deposits");
    const { address: text, script } = taprootOf(key, chain);
    const address = Buffer.from(text);
    if (!areEqual(term.records.get(recordNames.bridgeAddress) ?? EMPTY, address))
      await term.record([[recordNames.bridgeAddress, address]]);
    const payer = new Payer({ ...options, bitcoin }, { term, key, chain });
    while (!term.signal.aborted) {
      if (await readBlocks(confirmed(bitcoin, confirmations), term, script)) await payer.pay();
      await term.news(everyMs);
    }
  },
});

type Source = Pick<Bitcoin, "tip" | "hashAt" | "block">;

/** Reads the next blocks that have enough confirmations. Resolves with true if there were none left. */
async function readBlocks(source: Source, term: Term, script: Bytes): Promise<boolean> {
  const { records, logger } = term;
  const found = records.get(recordNames.bridgeTrail);
  // A new key can't have received payments yet, so start at the tip.
  const trail = found ? decodeTrail(found) : await startTrail(source, Number.MAX_SAFE_INTEGER);
  const { undoneAbove, blocks, trail: next } = await nextBlocks(source, trail);
  if (undoneAbove !== undefined) {
    logger.warn("Bitcoin has undone blocks that counted as confirmed", { above: undoneAbove });
    await term.record(afterUndoing(records, undoneAbove));
  }
  if (!found || blocks.length > 0 || undoneAbove !== undefined)
    await term.record([...afterBlocks(records, blocks, script), trailChange(next)]);
  return blocks.length === 0;
}

const trailChange = (trail: Trail): RecordChange => [recordNames.bridgeTrail, encodeTrail(trail)];

/** Presents the node as if its newest blocks, which lack confirmations, did not exist. */
function confirmed(bitcoin: Bitcoin, confirmations: number): Source {
  const unconfirmed = confirmations - 1;
  const lastHeight = async () => (await bitcoin.tip()).height - unconfirmed;
  return {
    block: (place) => bitcoin.block(place),
    async tip() {
      const tip = await bitcoin.tip();
      const height = Math.max(0, tip.height - unconfirmed);
      return { ...tip, height, hash: (await bitcoin.hashAt(height)) ?? tip.hash };
    },
    hashAt: async (height) => (height <= (await lastHeight()) || height === 0 ? bitcoin.hashAt(height) : undefined),
  };
}
