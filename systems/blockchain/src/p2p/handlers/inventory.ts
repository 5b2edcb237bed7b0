/** Handles peers' announcements (`inv`) and requests (`getdata`) of blocks and transactions. */
import { Backlog } from "../../backlog.ts";
import type { ChainEntry } from "../../chain/types.ts";
import type { Mempool, MempoolEntry } from "../../mempool/types.ts";
import { encodeBlock } from "../../primitives/block.ts";
import { hashKey, hashText } from "../../primitives/hash.ts";
import { encodeTransaction } from "../../primitives/transaction.ts";
import type { Handler, NetState } from "../net-state.ts";
import type { Peer } from "../peer.ts";
import { isTooOldToServe } from "../pruned.ts";
import { INVENTORY, type InventoryBody, type InventoryItem, SERVICES } from "../wire/types.ts";
import { sendCompactBlock } from "./compact-serving.ts";
import { isRequestAllowed, requestHeaders } from "./headers.ts";

const BLOCK_TYPES: ReadonlySet<number> = new Set([INVENTORY.block, INVENTORY.witnessBlock, INVENTORY.compactBlock]);
const isBlock = (type: number): boolean => BLOCK_TYPES.has(type);

export const onInv: Handler<InventoryBody> = (net, peer, { items }) => {
  let unknownBlock: InventoryItem | undefined;
  for (const item of items) {
    peer.knownInventory.add(hashKey(item.hash));
    if (isBlock(item.type)) unknownBlock = noteBlock(net, peer, item) ?? unknownBlock;
    else if (!takesTransactionsFrom(net, peer)) {
      const violation = `transaction (${hashText(item.hash)}) inv sent in violation of protocol`;
      return net.disconnect(peer, `${violation}, disconnecting`);
    } else if (!net.isSyncing) noteTransaction(net, peer, item);
  }
  // Ask for headers first, even if a block is announced by hash: only its header shows the work behind it.
  if (unknownBlock !== undefined) requestHeaders(net, peer);
  net.schedule();
};

/** Returns the item if the block's header isn't known. */
function noteBlock(net: NetState, peer: Peer, item: InventoryItem): InventoryItem | undefined {
  const entry = net.chain.entry(item.hash);
  if (entry === undefined) return item;
  peer.learnBest(entry);
  return undefined;
}

function noteTransaction(net: NetState, peer: Peer, { type, hash }: InventoryItem): void {
  const isWtxid = type === INVENTORY.witnessTransactionId;
  if (!isWtxid && type !== INVENTORY.transaction && type !== INVENTORY.witnessTransaction) return;
  const key = hashKey(hash);
  const isKnown = isWtxid
    ? net.mempool.getByWtxid(hash) !== undefined || net.mempool.hasOrphan(hash)
    : net.mempool.has(hash);
  if (isKnown || net.recentRejects.has(key)) return;
  const typeWithoutWitness =
    ((peer.version?.services ?? 0n) & SERVICES.witness) === 0n ? INVENTORY.transaction : undefined;
  const requestType = isWtxid ? INVENTORY.witnessTransactionId : (typeWithoutWitness ?? INVENTORY.witnessTransaction);
  net.requests.announced({ key, type: requestType, hash: Buffer.from(hash) }, peer.id);
}

export const onGetData: Handler<InventoryBody> = async (net, peer, { items }) => {
  const missing: InventoryItem[] = [];
  const [first] = items;
  if (first) {
    const kind = first.type === INVENTORY.witnessTransactionId ? "wtx" : isBlock(first.type) ? "block" : "tx";
    net.logger.debug("getdata received", { kind, hash: hashText(first.hash), id: peer.id });
  }
  for (const item of items) {
    if (peer.isClosed) return;
    // As in Bitcoin Core, a peer that turned off transaction relay gets no transactions.
    if (!isBlock(item.type) && peer.version?.relay === false) continue;
    const isSent = isBlock(item.type) ? await sendBlock(net, peer, item) : sendTransaction(net, peer, item);
    if (!isSent) missing.push(item);
    // Wait until the peer has read the answer, so that nothing piles up for a peer that requests much and reads slowly.
    await peer.transport.drained();
  }
  if (missing.length > 0) peer.send({ command: "notfound", items: missing });
};

async function sendBlock(net: NetState, peer: Peer, { type, hash }: InventoryItem): Promise<boolean> {
  const entry = net.chain.entry(hash);
  if (entry && isTooOldToServe(net.services, net.chain, entry)) {
    // As in Bitcoin Core, whose nodes would wait for the block: they ignore `notfound` for blocks.
    net.disconnect(peer, "it wants a block that a pruned node does not send");
    return true;
  }
  if (!entry?.hasBlock || !isRequestAllowed(net, entry)) return false;
  const isCompact = type === INVENTORY.compactBlock && (await sendCompactBlock(net, peer, entry));
  if (!isCompact && !(await sendFullBlock(net, peer, entry, type !== INVENTORY.block))) return false;
  if (peer.continueAt === entry.key) {
    peer.continueAt = undefined;
    peer.send({ command: "inv", items: [{ type: INVENTORY.block, hash: net.chain.tip.hash }] });
  }
  return true;
}

async function sendFullBlock(
  { chain }: NetState,
  peer: Peer,
  entry: ChainEntry,
  withWitness: boolean,
): Promise<boolean> {
  const raw = withWitness ? await chain.rawBlock(entry) : undefined;
  const block = raw === undefined ? await chain.block(entry) : undefined;
  const bytes = raw ?? (block && encodeBlock(block, { witness: false }));
  if (bytes) peer.sendRaw("block", bytes);
  return bytes !== undefined;
}

/** Withholds a transaction that is not yet announced to the peer: sending it would reveal when it arrived. */
function sendTransaction(net: NetState, peer: Peer, { type, hash }: InventoryItem): boolean {
  const entry = type === INVENTORY.witnessTransactionId ? net.mempool.getByWtxid(hash) : net.mempool.get(hash);
  const isAnnounced = entry !== undefined && !peer.outbox.has(hashKey(announcedAs(peer, entry)));
  const transaction = isAnnounced ? entry.tx : net.latestBlock.transaction(hash);
  // Programs from before segwit can't read witnesses, and ask for the plain type.
  if (transaction) peer.sendRaw("tx", encodeTransaction(transaction, { witness: type !== INVENTORY.transaction }));
  return transaction !== undefined;
}

export const onNotFound: Handler<InventoryBody> = (net, peer, { items }) => {
  for (const { type, hash } of items) {
    if (isBlock(type)) refuseBlock(net, peer, hash);
    else net.requests.refused(hashKey(hash), peer.id);
  }
  net.schedule();
};

/**
 * The peer does not have the block. Also correct what we believe it has; otherwise it would be asked again at once. Its
 * next headers will show what it has.
 */
function refuseBlock({ chain, downloads }: NetState, peer: Peer, hash: Buffer): void {
  downloads.refused(hashKey(hash), peer.id);
  const entry = chain.entry(hash);
  if (entry) peer.lacks(entry, (of, height) => chain.ancestor(of, height));
}

/** Announces every transaction in the pool once. Only to peers that may ask, since it is much work for one request. */
export const onMempool: Handler<object> = (net, peer) => {
  if (!peer.permissions.has("mempool")) return net.disconnect(peer, "it may not ask for the mempool, disconnecting");
  for (const entry of net.mempool.entries()) queueTransaction(peer, entry);
};

type Ids = Pick<MempoolEntry, "txid" | "wtxid">;

const announcedAs = ({ wantsWtxids }: Peer, { txid, wtxid }: Ids): Buffer => (wantsWtxids ? wtxid : txid);

/** Announces a transaction with the next batch, unless the peer knows it or doesn't want it. */
export function queueTransaction(peer: Peer, entry: Ids & Pick<MempoolEntry, "fee" | "vsize">): void {
  const { txid, fee, vsize } = entry;
  if (!peer.isReady || peer.version?.relay === false || peer.kind === "blocks" || (fee * 1000) / vsize < peer.feeFilter)
    return;
  const hash = announcedAs(peer, entry);
  const key = hashKey(hash);
  if (peer.knownInventory.has(key) || peer.knownInventory.has(hashKey(txid))) return;
  peer.outbox.set(key, { type: peer.wantsWtxids ? INVENTORY.witnessTransactionId : INVENTORY.transaction, hash });
}

/**
 * Announces what enters the mempool: new transactions at once, and the thousands of a disconnected block in slices.
 * Returns a function that stops this.
 */
export function announceAdditions(mempool: Pick<Mempool, "subscribe">, announce: (txid: Buffer) => void): () => void {
  const returned = new Backlog(announce);
  return mempool.subscribe((event) => {
    if (event.kind !== "added") return;
    if (event.isReturning) returned.add(event.entry.txid);
    else announce(event.entry.txid);
  });
}

/** Whether this node wants transactions from the peer, and so may ask for them. */
export const takesTransactionsFrom = (net: NetState, { kind, permissions }: Peer): boolean =>
  kind === "full" && (net.takesTransactions || permissions.has("relay"));
