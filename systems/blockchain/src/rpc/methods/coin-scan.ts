/** `scantxoutset`: looks through all unspent outputs for the scripts of descriptors. */
import type { CoinItem } from "../../chain/types.ts";
import { limits, requireFreeHeap } from "../../limits/limits.ts";
import { hashText } from "../../primitives/hash.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { lazyList } from "../lazy.ts";
import { type Call, optional } from "../method.ts";
import {
  requireScanObjects,
  type ScriptSource,
  scanObjects,
  type WantedScripts,
  wantedScripts,
} from "../scan-objects.ts";
import { type Scan, Scans, scanAction } from "../scans.ts";
import { coins } from "../views/numbers.ts";

interface ScanResult {
  readonly isComplete: boolean;
  readonly scanned: number;
  readonly items: readonly CoinItem[];
}

/** Coins are sorted by transaction id, so its first bytes tell how much has been scanned. */
const progressAt = ({ outpoint }: CoinItem): number => Math.floor((outpoint.hash.readUInt16BE() * 100) / 65536 + 0.5);

async function find(
  batches: AsyncIterable<readonly CoinItem[]>,
  wanted: WantedScripts,
  scan: Scan,
): Promise<ScanResult> {
  const items: CoinItem[] = [];
  let scanned = 0;
  for await (const batch of batches) {
    if (scan.signal.aborted) return { isComplete: false, scanned, items };
    for (const item of batch) if (wanted.has(item.coin.script.toString("latin1"))) items.push(item);
    if (items.length > limits.coins)
      throw new RpcError(
        "outOfMemory",
        `A scan finds at most ${limits.coins} coins. Scan for fewer descriptors at once, or give the node more memory`,
      );
    if (items.length > batch.length) requireFreeHeap();
    scanned += batch.length;
    scan.status = { progress: progressAt(batch.at(-1) as CoinItem) };
  }
  return { isComplete: true, scanned, items };
}

async function run({ chain }: RpcContext, objects: readonly unknown[], scan: Scan, call: Call): Promise<object> {
  const wanted = await wantedScripts(objects, chain.network, call.signal);
  const { entry, batches } = await chain.scanCoins();
  const { isComplete, scanned, items } = await find(batches, wanted, scan);
  return {
    success: isComplete,
    txouts: scanned,
    height: entry.height,
    bestblock: hashText(entry.hash),
    unspents: lazyList(items, (item) => unspentView(item, wanted)),
    total_amount: coins(items.reduce((sum, { coin }) => sum + coin.value, 0)),
  };
}

function unspentView({ outpoint, coin }: CoinItem, wanted: WantedScripts): object {
  const { descriptor, index } = wanted.get(coin.script.toString("latin1")) as ScriptSource;
  return {
    txid: hashText(outpoint.hash),
    vout: outpoint.index,
    scriptPubKey: coin.script.toString("hex"),
    desc: descriptor.describe(coin.script, index),
    amount: coins(coin.value),
    coinbase: coin.isCoinbase,
    height: coin.height,
  };
}

/** Each node runs one scan at a time, so its table of methods remembers the running one. */
export function coinScanMethods(): readonly RpcMethod[] {
  const scans = new Scans();
  return [
    rpc(
      "scantxoutset",
      "Blockchain",
      "scans the UTXO set for outputs that match descriptors",
      { action: scanAction, scanobjects: optional(scanObjects) },
      (context, { action, scanobjects: objects }, call) =>
        scans.dispatch(action, call, (scan) => run(context, requireScanObjects(objects), scan, call)),
    ),
  ];
}
