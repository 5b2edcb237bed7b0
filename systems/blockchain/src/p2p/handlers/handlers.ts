/** The handlers of all messages, and which messages are allowed before the handshake is complete. */
import type { Handler, NetState } from "../net-state.ts";
import type { Peer } from "../peer.ts";
import type { Bodies, Command, Message } from "../wire/types.ts";
import { onAddresses, onGetAddr } from "./addresses.ts";
import { onBlock } from "./blocks.ts";
import { onBlockTransactions, onCompactBlock } from "./compact.ts";
import { onGetBlockTransactions, onSendCompact } from "./compact-serving.ts";
import { onGetFilterCheckpoints, onGetFilterHeaders, onGetFilters } from "./filters.ts";
import { beforeVerack, onPing, onPong, onVerack, onVersion } from "./handshake.ts";
import { onGetBlocks, onGetHeaders, onHeaders } from "./headers.ts";
import { onGetData, onInv, onMempool, onNotFound } from "./inventory.ts";
import { onTransaction } from "./transactions.ts";

/** This node asks nobody for filters, so answers are ignored, as in Bitcoin Core. */
const ignore = (): void => undefined;

/** This node does not offer bloom filters. As in Bitcoin Core, a peer that sends one nevertheless is disconnected. */
const onBloomFilter: Handler<object> = (net, peer) => net.disconnect(peer, "it sent a bloom filter, disconnecting");

const HANDLERS: { readonly [C in Command]: Handler<Bodies[C]> } = {
  version: onVersion,
  verack: onVerack,
  wtxidrelay: beforeVerack("wtxidrelay", (peer) => {
    peer.wantsWtxids = true;
  }),
  sendaddrv2: beforeVerack("sendaddrv2", (peer) => {
    peer.wantsAddrV2 = true;
  }),
  sendheaders: (_net, peer) => {
    peer.wantsHeaders = true;
  },
  sendcmpct: onSendCompact,
  cmpctblock: onCompactBlock,
  getblocktxn: onGetBlockTransactions,
  blocktxn: onBlockTransactions,
  feefilter: (_net, peer, { feeRate }) => {
    peer.feeFilter = Number(feeRate);
  },
  ping: onPing,
  pong: onPong,
  getaddr: onGetAddr,
  addr: onAddresses,
  addrv2: onAddresses,
  inv: onInv,
  getdata: onGetData,
  notfound: onNotFound,
  getheaders: onGetHeaders,
  getblocks: onGetBlocks,
  headers: onHeaders,
  block: onBlock,
  tx: onTransaction,
  mempool: onMempool,
  filterload: onBloomFilter,
  filteradd: onBloomFilter,
  filterclear: onBloomFilter,
  getcfilters: onGetFilters,
  getcfheaders: onGetFilterHeaders,
  getcfcheckpt: onGetFilterCheckpoints,
  cfilter: ignore,
  cfheaders: ignore,
  cfcheckpt: ignore,
};

const HANDSHAKE_COMMANDS: ReadonlySet<Command> = new Set(["version", "verack", "wtxidrelay", "sendaddrv2"]);

/** As in Bitcoin Core, other messages are ignored until the handshake is complete. */
export async function handleMessage(net: NetState, peer: Peer, message: Message): Promise<void> {
  const { command } = message;
  if (!peer.isReady && !HANDSHAKE_COMMANDS.has(command)) {
    const hasVersion = peer.version !== undefined;
    return net.logger.debug("message before the handshake", { command, id: peer.id, hasVersion });
  }
  await (HANDLERS[command] as Handler<object>)(net, peer, message);
}
