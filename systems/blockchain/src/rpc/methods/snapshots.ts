/** JSON-RPC methods that write a UTXO snapshot, and start a new node from one. */
import { resolve } from "node:path";
import { writeSnapshot } from "../../chain/snapshot/file.ts";
import type { Chain } from "../../chain/types.ts";
import { difficultyOf } from "../../consensus/target.ts";
import { BlockchainError } from "../../errors.ts";
import { hashText } from "../../primitives/hash.ts";
import type { RpcCode } from "../../rpc-codes.ts";
import { type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { param } from "../method.ts";

const CODES: Readonly<Record<string, RpcCode>> = {
  exists: "invalidParameter",
  "bad-snapshot": "internal",
  "bad-request": "internal",
  "not-found": "internal",
};

async function withRpcCodes<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const code = error instanceof BlockchainError ? CODES[error.code] : undefined;
    if (!code) throw error;
    throw new RpcError(code, (error as BlockchainError).message, { cause: error });
  }
}

/** The chainstates (UTXO sets) that the node has, the active one last. */
export function chainStates({ tip, bestHeader, cacheLimits, snapshot }: Chain): object[] {
  const view = ({ hash, height, bits }: Chain["tip"], more: object): object => ({
    blocks: height,
    bestblockhash: hashText(hash),
    difficulty: difficultyOf(bits),
    verificationprogress: bestHeader.height === 0 ? 1 : Math.min(1, height / bestHeader.height),
    coins_db_cache_bytes: cacheLimits.databaseBytes,
    coins_tip_cache_bytes: cacheLimits.coinBytes,
    ...more,
  });
  const { backgroundValidation } = snapshot;
  if (!backgroundValidation) return [view(tip, { validated: true })];
  const snapshotBlock = hashText(backgroundValidation.base.hash);
  return [
    view(backgroundValidation.checked, { validated: true }),
    view(tip, { snapshot_blockhash: snapshotBlock, validated: false }),
  ];
}

const path = param.string("path at the node");

export const snapshotMethods: readonly RpcMethod[] = [
  rpc(
    "dumptxoutset",
    "Blockchain",
    "writes a UTXO snapshot, from which a node can start",
    { path },
    async (context, values, { signal }) => {
      const file = resolve(values.path);
      const { entry, coinCount, hash } = await withRpcCodes(writeSnapshot(file, context.chain, signal));
      return {
        coins_written: coinCount,
        base_hash: hashText(entry.hash),
        base_height: entry.height,
        path: file,
        txoutset_hash: hashText(hash),
        nchaintx: entry.chainTransactionCount,
      };
    },
  ),
  rpc("loadtxoutset", "Blockchain", "starts a new node from a UTXO snapshot", { path }, async ({ chain }, values) => {
    const file = resolve(values.path);
    const { base, coinCount } = await withRpcCodes(chain.snapshot.load(file));
    return { coins_loaded: coinCount, tip_hash: hashText(base.hash), base_height: base.height, path: file };
  }),
];
