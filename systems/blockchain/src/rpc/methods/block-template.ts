/** `getblocktemplate` (BIP 22, 23, 145). */

import { MAX_BLOCK_SIG_OP_COST, MAX_BLOCK_WEIGHT } from "../../consensus/limits.ts";
import { BlockchainError } from "../../errors.ts";
import type { BlockTemplate } from "../../miner/types.ts";
import { decodeBlockSteps } from "../../primitives/block.ts";
import { bytesFromHex } from "../../primitives/bytes.ts";
import { hashFromText, hashKey, hashText } from "../../primitives/hash.ts";
import { encodeTransaction, type Transaction } from "../../primitives/transaction.ts";
import { inSlices } from "../../time-slices.ts";
import type { RpcContext } from "../context.ts";
import { RpcError } from "../errors.ts";
import { lazyList } from "../lazy.ts";
import type { Call } from "../method.ts";
import { bitsText, targetText } from "../views/numbers.ts";
import { waitForTip } from "./waiting.ts";

/** How long a call with a `longpollid` waits for a new tip, before it returns newer transactions instead. */
const LONG_POLL_MS = 60_000;

type TemplateRequest = Readonly<Record<string, unknown>>;

export async function blockTemplate(context: RpcContext, request: TemplateRequest, call: Call): Promise<unknown> {
  const { mode = "template", rules, longpollid } = request;
  if (mode === "proposal") return propose(context, request.data);
  if (mode !== "template") throw new RpcError("invalidParameter", "Invalid mode");
  if (!Array.isArray(rules) || !rules.includes("segwit"))
    throw new RpcError(
      "invalidParameter",
      'getblocktemplate must be called with the segwit rule set (call with {"rules": ["segwit"]})',
    );
  if (typeof longpollid === "string") {
    const known = hashFromText(longpollid.slice(0, 64));
    await waitForTip(context, LONG_POLL_MS, call, () => !known?.equals(context.chain.tip.hash));
  }
  return templateView(context, await context.miner.template());
}

async function propose({ chain }: RpcContext, data: unknown): Promise<string | null> {
  if (typeof data !== "string") throw new RpcError("type", "Missing data String key for proposal");
  const bytes = bytesFromHex(data);
  if (!bytes) throw new RpcError("deserialization", "Block decode failed");
  try {
    const block = await inSlices(decodeBlockSteps(bytes));
    if (!block.header.previous.equals(chain.tip.hash)) return "inconclusive-not-best-prevblk";
    const result = await chain.testBlock(block);
    return result.ok ? null : result.reason;
  } catch (cause) {
    if (!(cause instanceof BlockchainError)) throw cause;
    throw new RpcError("deserialization", "Block decode failed", { cause });
  }
}

const longPollId = ({ chain, mempool }: RpcContext): string => `${hashText(chain.tip.hash)}${mempool.sequence}`;

function templateView(context: RpcContext, template: BlockTemplate): object {
  const indexes = new Map(template.entries.map((entry, index) => [hashKey(entry.txid), index + 1]));
  // Find parents by the inputs, not by the mempool's links, which may change while the response is written.
  const parentsOf = ({ inputs }: Transaction): number[] => [
    ...new Set(inputs.flatMap(({ prevout }) => indexes.get(hashKey(prevout.hash)) ?? [])),
  ];
  return {
    capabilities: ["proposal"],
    version: template.version,
    rules: ["csv", "!segwit", "taproot"],
    vbavailable: {},
    vbrequired: 0,
    previousblockhash: hashText(template.previous),
    transactions: lazyList(template.entries, (entry) => ({
      data: encodeTransaction(entry.tx).toString("hex"),
      txid: hashText(entry.txid),
      hash: hashText(entry.wtxid),
      depends: parentsOf(entry.tx),
      fee: entry.fee,
      sigops: entry.sigopCost,
      weight: entry.weight,
    })),
    coinbaseaux: {},
    coinbasevalue: template.coinbaseValue,
    longpollid: longPollId(context),
    target: targetText(template.bits),
    mintime: template.minTime,
    mutable: ["time", "transactions", "prevblock"],
    noncerange: "00000000ffffffff",
    sigoplimit: MAX_BLOCK_SIG_OP_COST,
    sizelimit: MAX_BLOCK_WEIGHT,
    weightlimit: MAX_BLOCK_WEIGHT,
    curtime: template.time,
    bits: bitsText(template.bits),
    height: template.height,
    default_witness_commitment: template.commitmentScript.toString("hex"),
  };
}
