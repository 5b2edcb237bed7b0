/** Handles the transactions that peers send, and passes them to the mempool. */
import type { Sender } from "../../mempool/types.ts";
import { hashKey, hashText } from "../../primitives/hash.ts";
import { type Transaction, txid, wtxid } from "../../primitives/transaction.ts";
import type { Handler, NetState } from "../net-state.ts";
import type { Peer } from "../peer.ts";
import { INVENTORY } from "../wire/types.ts";
import { queueTransaction, takesTransactionsFrom } from "./inventory.ts";

type Refused = Parameters<Sender["refused"]>[1];

export const onTransaction: Handler<{ readonly transaction: Transaction }> = async (net, peer, { transaction }) => {
  if (!takesTransactionsFrom(net, peer)) return net.disconnect(peer, "transaction sent in violation of protocol");
  const keys = [hashKey(wtxid(transaction)), hashKey(txid(transaction))];
  for (const key of keys) {
    peer.knownInventory.add(key);
    net.requests.settled(key);
  }
  if (net.isSyncing) return;
  if (net.mempool.has(txid(transaction)) || net.recentRejects.has(keys[0] as string))
    return forceRelay(net, peer, transaction);
  const sender: Sender = { id: peer.id, refused: (tx, result) => onRefused(net, peer, tx, result) };
  const result = await net.mempool.submit(transaction, { keepOrphan: false }).catch((error: unknown) => {
    // The transaction was neither accepted nor refused. So the peer is not to blame, and any peer may send it again.
    net.logger.warn("a transaction was not checked, so not taken", { peer: peer.address, error });
    return undefined;
  });
  if (result?.ok) peer.lastTransactionMs = net.clock.now();
  else if (result?.kind === "orphan") keepOrphan(net, peer, transaction, result.missing, sender);
  else if (result) onRefused(net, peer, transaction, result);
};

/** Announces a known transaction again for a peer with `forcerelay`, whose only gateway may be this node. */
function forceRelay(net: NetState, peer: Peer, tx: Transaction): void {
  if (!peer.permissions.has("forcerelay")) return;
  const entry = net.mempool.get(txid(tx));
  net.logger.debug(entry ? "transaction passed on again" : "refused transaction not passed on", {
    ...idsOf(tx),
    id: peer.id,
  });
  if (entry) for (const other of net.peers.values()) queueTransaction(other, entry);
  net.schedule();
}

function onRefused(net: NetState, peer: Peer, tx: Transaction, result: Refused): void {
  // Remember only the wtxid: with another witness the same transaction may be valid. Without a witness, the wtxid is the
  // id itself, so anybody could keep out a payment by sending it without its witness first.
  if (!result.lacksWitness) net.recentRejects.add(hashKey(wtxid(tx)));
  // This rejection depends only on the spent outputs. No other witness can cure it, so remember the txid too.
  if (result.reason === "bad-txns-nonstandard-inputs") net.recentRejects.add(hashKey(txid(tx)));
  const { reason, detail } = result;
  net.logger.debug("transaction not taken", { ...idsOf(tx), peer: peer.address, id: peer.id, reason, detail });
  if (result.isInvalid) net.punish(peer, `transaction: ${reason}`);
}

const idsOf = (tx: Transaction) => ({ txid: hashText(txid(tx)), wtxid: hashText(wtxid(tx)) });

/** Keeps a transaction until its parents come. Asks its sender for them, since it most likely has them. */
function keepOrphan(net: NetState, peer: Peer, tx: Transaction, missing: readonly Buffer[], sender: Sender): void {
  if (missing.some((hash) => net.recentRejects.has(hashKey(hash)))) {
    // It can't be valid without the refused parent.
    net.logger.debug("orphan with refused parents", idsOf(tx));
    net.recentRejects.add(hashKey(wtxid(tx)));
    return;
  }
  net.mempool.keepOrphan(tx, sender);
  for (const hash of missing) {
    const key = hashKey(hash);
    if (!net.mempool.has(hash))
      net.requests.announced({ key, type: INVENTORY.witnessTransaction, hash: Buffer.from(hash) }, peer.id);
  }
  net.schedule();
}
