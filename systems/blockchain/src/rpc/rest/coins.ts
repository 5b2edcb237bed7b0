/** `getutxos`: which of some outputs are unspent (BIP 64). */
import type { ChainView, Coin } from "../../chain/types.ts";
import { BlockchainError } from "../../errors.ts";
import type { Mempool } from "../../mempool/types.ts";
import { ByteReader, ByteWriter } from "../../primitives/bytes.ts";
import { hashFromText, hashText } from "../../primitives/hash.ts";
import { type OutPoint, writeOutput } from "../../primitives/transaction.ts";
import { coins as inCoins } from "../views/numbers.ts";
import { scriptView } from "../views/script.ts";
import { type Content, type Format, RestRefusal } from "./content.ts";

const MAX_OUTPUTS = 15;
/** Bitcoin Core's height for coins in the mempool. */
const MEMPOOL_HEIGHT = 0x7fff_ffff;
const OUTPOINT_BYTES = 36;

interface UtxoQuery {
  readonly outpoints: readonly OutPoint[];
  /** Whether the mempool counts too: what it spends, and what it makes. */
  readonly withMempool: boolean;
}

export function unspentOutputs(
  { chain, mempool }: { readonly chain: ChainView; readonly mempool: Mempool },
  path: string,
  body: Buffer,
  format: Format | undefined,
): Content {
  const { outpoints, withMempool } = queryOf(path, body, format);
  if (outpoints.length > MAX_OUTPUTS)
    throw new RestRefusal(400, `Error: max outpoints exceeded (max: ${MAX_OUTPUTS}, tried: ${outpoints.length})`);
  const found = outpoints.map((outpoint): Coin | undefined => {
    const confirmed = chain.coin(outpoint);
    if (!withMempool) return confirmed;
    const coin = mempool.coin(outpoint);
    return coin && { ...coin, height: confirmed?.height ?? MEMPOOL_HEIGHT };
  });
  const hits = found.filter((coin) => coin !== undefined);
  const { tip, network } = chain;
  return {
    json: () => ({
      chainHeight: tip.height,
      chaintipHash: hashText(tip.hash),
      bitmap: found.map((coin) => (coin ? "1" : "0")).join(""),
      utxos: hits.map(({ height, value, script }) => ({
        height,
        value: inCoins(value),
        scriptPubKey: scriptView(script, network),
      })),
    }),
    bytes: () => {
      const writer = new ByteWriter().i32(tip.height).bytes(tip.hash).varBytes(bitmap(found));
      writer.list(hits, (coin) => {
        writer.u32(0).u32(coin.height);
        writeOutput(writer, coin);
      });
      return writer.take();
    },
  };
}

function bitmap(found: readonly unknown[]): Buffer {
  const bits = Buffer.alloc(Math.ceil(found.length / 8));
  for (const [i, coin] of found.entries()) if (coin) bits[i >> 3] = (bits[i >> 3] as number) | (1 << (i & 7));
  return bits;
}

/** The outputs are named in the path, or by the body of a request for `bin` or `hex`. */
function queryOf(path: string, body: Buffer, format: Format | undefined): UtxoQuery {
  const [first, ...others] = path.split("/").filter(Boolean);
  const withMempool = first === "checkmempool";
  const named = withMempool || first === undefined ? others : [first, ...others];
  if (first !== undefined && named.length === 0) throw new RestRefusal(400, "Error: empty request");
  if (named.length > 0 && body.length > 0 && format !== "json")
    throw new RestRefusal(400, "Combination of URI scheme inputs and raw post data is not allowed");
  if (named.length > 0) return { withMempool, outpoints: named.map(outpointOf) };
  if (body.length === 0 || format === "json") throw new RestRefusal(400, "Error: empty request");
  return readQuery(format === "hex" ? Buffer.from(body.toString("latin1"), "hex") : body);
}

function outpointOf(text: string): OutPoint {
  const [, id = "", index = ""] = /^([0-9a-fA-F]{64})-(\d{1,9})$/.exec(text) ?? [];
  const hash = hashFromText(id.toLowerCase());
  if (!hash) throw new RestRefusal(400, "Parse error");
  return { hash, index: Number(index) };
}

function readQuery(bytes: Buffer): UtxoQuery {
  try {
    const reader = new ByteReader(bytes);
    const withMempool = reader.u8() !== 0;
    const outpoints = Array.from({ length: reader.count(OUTPOINT_BYTES) }, () => ({
      hash: reader.hash(),
      index: reader.u32(),
    }));
    return { withMempool, outpoints };
  } catch (error) {
    if (error instanceof BlockchainError) throw new RestRefusal(400, "Parse error");
    throw error;
  }
}
