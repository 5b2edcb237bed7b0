/** JSON-RPC methods for the mempool. */

import type { MempoolEntry } from "../../mempool/types.ts";
import { hashText } from "../../primitives/hash.ts";
import type { OutPoint } from "../../primitives/transaction.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { lazyList, lazyObject } from "../lazy.ts";
import { optional, param, withDefault, withFields } from "../method.ts";
import { coins } from "../views/numbers.ts";
import { outpointOf } from "./create-transaction.ts";

const NONE: readonly MempoolEntry[] = [];

/** Copies the fields of an entry that can change, so that a long response shows the mempool at one moment. */
function snapshotOf(entry: MempoolEntry) {
  const { ancestors, descendants, parents, children, modifiedFee, isReplaceable } = entry;
  return {
    entry,
    modifiedFee,
    isReplaceable,
    ancestorCount: ancestors.count,
    ancestorSize: ancestors.vsize,
    ancestorFees: ancestors.fees,
    descendantCount: descendants.count,
    descendantSize: descendants.vsize,
    descendantFees: descendants.fees,
    parents: parents.size === 0 ? NONE : [...parents],
    children: children.size === 0 ? NONE : [...children],
  };
}

function entryView(snapshot: ReturnType<typeof snapshotOf>): object {
  const { vsize, weight, time, height, wtxid, fee } = snapshot.entry;
  return {
    vsize,
    weight,
    time,
    height,
    descendantcount: snapshot.descendantCount,
    descendantsize: snapshot.descendantSize,
    ancestorcount: snapshot.ancestorCount,
    ancestorsize: snapshot.ancestorSize,
    wtxid: hashText(wtxid),
    fees: {
      base: coins(fee),
      modified: coins(snapshot.modifiedFee),
      ancestor: coins(snapshot.ancestorFees),
      descendant: coins(snapshot.descendantFees),
    },
    depends: idsOf(snapshot.parents),
    spentby: idsOf(snapshot.children),
    "bip125-replaceable": snapshot.isReplaceable,
    // Every transaction was announced to all peers when it came.
    unbroadcast: false,
  };
}

const idsOf = (entries: readonly MempoolEntry[]): unknown => lazyList(entries, ({ txid }) => hashText(txid));

function entryOf({ mempool }: RpcContext, txid: Buffer): MempoolEntry {
  const entry = mempool.get(txid);
  if (entry === undefined) throw new RpcError("invalidAddressOrKey", "Transaction not in mempool");
  return entry;
}

function listed(entries: Iterable<MempoolEntry>, isVerbose: boolean): unknown {
  if (!isVerbose) return idsOf([...entries]);
  return lazyObject(Array.from(entries, snapshotOf), (snapshot) => [
    hashText(snapshot.entry.txid),
    entryView(snapshot),
  ]);
}

function info({ mempool }: RpcContext): object {
  const { count, vbytes, usageBytes, totalFee, maxSizeBytes, replacement, maxDataBytes, allowsBareMultisig, ...rates } =
    mempool.info();
  const { minFeeRate, minRelayFeeRate, incrementalFeeRate } = rates;
  return {
    loaded: true,
    size: count,
    bytes: vbytes,
    usage: usageBytes,
    total_fee: coins(totalFee),
    maxmempool: maxSizeBytes,
    mempoolminfee: coins(minFeeRate),
    minrelaytxfee: coins(minRelayFeeRate),
    incrementalrelayfee: coins(incrementalFeeRate),
    fullrbf: replacement === "all",
    permitbaremultisig: allowsBareMultisig,
    maxdatacarriersize: maxDataBytes,
    unbroadcastcount: 0,
  };
}

/** Reads an object with nothing but `txid` and `vout`. */
function readOutpoint({ txid, vout, ...more }: Readonly<Record<string, unknown>>): OutPoint {
  const [unknown] = Object.keys(more);
  if (unknown !== undefined) throw new RpcError("type", `Unexpected key ${unknown.slice(0, 100)}`);
  for (const [name, value, type] of [
    ["txid", txid, "string"],
    ["vout", vout, "number"],
  ] as const) {
    if (value === undefined) throw new RpcError("type", `Missing ${name}`);
    if (typeof value !== type)
      throw new RpcError(
        "type",
        `JSON value of type ${typeof value} for field ${name} is not of expected type ${type}`,
      );
  }
  return outpointOf({ txid, vout });
}

async function importFile(
  { mempool, network }: RpcContext,
  path: string,
  options: Readonly<Record<string, unknown>>,
): Promise<object> {
  if (network.isSyncing)
    throw new RpcError(
      "clientInInitialDownload",
      "Can only import the mempool after the block download and sync is done.",
    );
  const flag = (name: string, otherwise: boolean): boolean =>
    withDefault(param.boolean(""), otherwise).read(options[name], name);
  const isFile = await mempool.import(path, {
    keepTimes: !flag("use_current_time", true),
    keepFeeDeltas: flag("apply_fee_delta_priority", false),
  });
  if (!isFile)
    throw new RpcError("misc", "Unable to import mempool file: it is missing, or savemempool did not write it.");
  return {};
}

const txid = param.hash("transaction");
const verbose = withDefault(param.boolean("with all that is known of each"), false);

export const mempoolMethods: readonly RpcMethod[] = [
  rpc("getmempoolinfo", "Blockchain", "state of the mempool", {}, info),
  rpc(
    "getrawmempool",
    "Blockchain",
    "all transactions in the mempool",
    { verbose, mempool_sequence: withDefault(param.boolean("with the sequence number"), false) },
    ({ mempool }, values) => {
      if (values.verbose && values.mempool_sequence)
        throw new RpcError("invalidParameter", "Verbose results cannot contain mempool sequence values.");
      const all = listed(mempool.entries(), values.verbose);
      // The number that the next change will have in notifications.
      return values.mempool_sequence ? { txids: all, mempool_sequence: mempool.sequence + 1 } : all;
    },
  ),
  rpc("getmempoolentry", "Blockchain", "details of a mempool transaction", { txid }, (context, values) =>
    entryView(snapshotOf(entryOf(context, values.txid))),
  ),
  rpc(
    "getmempoolancestors",
    "Blockchain",
    "a transaction's ancestors in the mempool",
    { txid, verbose },
    (context, values) => listed(context.mempool.ancestorsOf(entryOf(context, values.txid)), values.verbose),
  ),
  rpc(
    "getmempooldescendants",
    "Blockchain",
    "a transaction's descendants in the mempool",
    { txid, verbose },
    (context, values) => listed(context.mempool.descendantsOf(entryOf(context, values.txid)), values.verbose),
  ),
  rpc("savemempool", "Blockchain", "writes the mempool to its file", {}, async ({ mempool }) => {
    const filename = await mempool.save();
    if (filename === undefined) throw new RpcError("misc", "Unable to dump mempool to disk");
    return { filename };
  }),
  rpc(
    "importmempool",
    "Blockchain",
    "adds the transactions of a file that savemempool wrote",
    {
      filepath: param.string("the file"),
      options: withFields(withDefault(param.object("use_current_time (true), apply_fee_delta_priority (false)"), {}), [
        "use_current_time",
        "apply_fee_delta_priority",
        "apply_unbroadcast_set",
      ]),
    },
    (context, values) => importFile(context, values.filepath, values.options),
  ),
  rpc(
    "gettxspendingprevout",
    "Blockchain",
    "the mempool transactions that spend the given outputs",
    { outputs: param.list("outputs", param.object("txid and vout")) },
    ({ mempool }, { outputs }) => {
      if (outputs.length === 0) throw new RpcError("invalidParameter", "Invalid parameter, outputs are missing");
      const outpoints = outputs.map(readOutpoint);
      const spenders = outpoints.map((outpoint) => mempool.spender(outpoint));
      return lazyList(outpoints, ({ hash, index }, at) => {
        const spender = spenders[at];
        return { txid: hashText(hash), vout: index, ...(spender && { spendingtxid: hashText(spender.txid) }) };
      });
    },
  ),
  rpc(
    "prioritisetransaction",
    "Mining",
    "adds a fee delta to a transaction's mining priority",
    { txid, dummy: optional(param.number("must be 0")), fee_delta: param.integer("satoshis") },
    ({ mempool }, values) => {
      if (values.dummy)
        throw new RpcError(
          "invalidParameter",
          "Priority is no longer supported, dummy argument to prioritisetransaction must be 0.",
        );
      mempool.prioritise(values.txid, values.fee_delta);
      return true;
    },
  ),
  rpc("getprioritisedtransactions", "Mining", "the fee deltas set by prioritisetransaction", {}, ({ mempool }) =>
    Object.fromEntries(
      mempool
        .prioritised()
        .map(({ txid: id, feeDelta, entry }) => [
          hashText(id),
          { fee_delta: feeDelta, in_mempool: entry !== undefined, ...(entry && { modified_fee: entry.modifiedFee }) },
        ]),
    ),
  ),
];
