/**
 * What Bitcoin Core's `debug.log` says about an event, for tools that search for its phrases. Other events are written
 * in this node's own words.
 */
type Fields = Readonly<Record<string, unknown>>;

/** Why a message can't be read, in this node's words and in Bitcoin Core's. */
const FAULTS: readonly (readonly [ours: string, theirs: string])[] = [
  ["non-canonical", "non-canonical ReadCompactSize()"],
  ["unknown transaction flag", "Unknown transaction optional data"],
  ["superfluous witness record", "Superfluous witness record"],
];

const PHRASES: Readonly<Record<string, (fields: Fields) => string>> = {
  "block without a parent": ({ id }) => `AcceptBlock FAILED (prev-blk-not-found) peer=${id}`,
  "getdata received": ({ kind, hash, id }) => `received getdata for: ${kind} ${hash} peer=${id}`,
  "block without enough work": ({ hash }) =>
    `AcceptBlockHeader: not adding new block header ${hash}, missing anti-dos proof-of-work validation`,
  "chain without enough work": ({ height, id }) => `[net] Ignoring low-work chain (height=${height}) from peer=${id}`,
  "message passed over": ({ reason }) =>
    FAULTS.find(([fault]) => String(reason).includes(fault))?.[1] ?? `message passed over: ${reason}`,
  call: ({ method }) => `ThreadRPCServer method=${method}`,
  "headers taken": ({ height }) => `Synchronizing blockheaders, height: ${height}`,
  "block refused": ({ hash, reason, detail }) => {
    const [, txid] = /of ([0-9a-f]{64})$/.exec(String(detail)) ?? [];
    return txid === undefined || !String(reason).includes("script-verify")
      ? `AcceptBlock: ${hash}, ${reason}, ${detail}`
      : `ConnectBlock: CheckInputScripts on ${txid} failed with ${reason}`;
  },
  "compact block without enough work": ({ id }) => `[net] Ignoring low-work compact block from peer ${id}`,
  "banned peer refused": ({ host }) => `connection from ${host} dropped (banned)`,
  "no list of bans yet": () => "Recreating the banlist database",
  "minimum fee raised": ({ rate }) => `rolling minimum fee bumped to ${Number(rate) / 1e8} BTC/kvB`,
  "connection opened": ({ id }) => `Added connection peer=${id}`,
  "peer disconnected": ({ reason, id }) => `${reason} peer=${id}`,
  "peer not taken": ({ reason, id }) => `${reason} peer=${id}`,
  "message before the handshake": ({ command, id, hasVersion }) =>
    hasVersion
      ? `Unsupported message "${command}" prior to verack from peer=${id}`
      : `non-version message before version handshake. Message "${command}" from peer=${id}`,
  "second version": ({ id }) => `redundant version message from peer=${id}`,
  "odd pong": ({ id, problem, expected, received, bytes }) =>
    `pong peer=${id}: ${problem}, ${expected} expected, ${received} received, ${bytes} bytes`,
  "message received": ({ command, bytes, peer }) => `received: ${command} (${bytes} bytes) peer=${peer}`,
  "orphans of a peer dropped": ({ count, peer }) => `Erased ${count} orphan tx from peer=${peer}`,
  "orphans dropped for a block": ({ count }) => `Erased ${count} orphan tx included or conflicted by block`,
  "too many orphans": ({ dropped }) => `orphanage overflow, removed ${dropped} tx`,
  "orphan with refused parents": ({ txid, wtxid }) =>
    `not keeping orphan with rejected parents ${txid} (wtxid=${wtxid})`,
  "transaction passed on again": ({ txid, wtxid, id }) => `Force relaying tx ${txid} (wtxid=${wtxid}) from peer=${id}`,
  "refused transaction not passed on": ({ txid, wtxid, id }) =>
    `Not relaying non-mempool transaction ${txid} (wtxid=${wtxid}) from forcerelay peer=${id}`,
  "transaction not taken": ({ txid, wtxid, id, reason }) =>
    `${txid} (wtxid=${wtxid}) from peer=${id} was not accepted: ${reason}`,
  "peer misbehaves": ({ id, reason }) => `Misbehaving: peer=${id} (0 -> 100) DISCOURAGE THRESHOLD EXCEEDED: ${reason}`,
};

export const coreLogLine = (message: string, fields: Fields): string | undefined => PHRASES[message]?.(fields);
