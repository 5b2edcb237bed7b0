/** The keys of config.toml: consensus and the network of validators. */
import { commaList, duration, flag, integer, list, text, unused } from "./spec.ts";

const ONE_PROCESS = "Application and consensus are one process.";
const STORE = "Its store is another one here.";
const PEERS = "Peers are those of persistent_peers.";
const SNAPSHOT = "The validators' signatures vouch for a snapshot.";
const PIECES = "A snapshot comes as one stream, and goes straight into the store.";
const GOSSIP = "Peers are served as fast as they read.";

/**
 * @limit mezo: the total size of the transaction pool (`mempool.max_txs_bytes`) | transactions behind a nonce gap are
 * dropped first, then those with the lowest tip
 */
const POOL_BYTES = 1_073_741_824;
/** @limit mezo: the size of a transaction (`mempool.max_tx_bytes`) | it is refused with `oversized data` */
const TRANSACTION_BYTES = 1_048_576;

export const CONFIG_KEYS = {
  version: unused(text("0.38.9", "The version that wrote the file.")),
  proxy_app: unused(text("tcp://127.0.0.1:26658", ONE_PROCESS)),
  moniker: text("", "The node's name, for people."),
  db_backend: unused(text("goleveldb", STORE)),
  db_dir: text("data", "Folder of the data, in the home folder unless it begins with /."),
  log_level: text("info", "debug, info, warn or error."),
  log_format: text("json", "json or plain."),
  genesis_file: text("config/genesis.json", "The chain's first state."),
  priv_validator_key_file: text("config/priv_validator_key.json", "The key that signs votes."),
  priv_validator_state_file: text("data/priv_validator_state.json", "What was signed last. Never restore an old one."),
  priv_validator_laddr: unused(text("", "Keys are read from their file; remote signers are not asked.")),
  node_key_file: text("config/node_key.json", "The key that tells peers who this node is."),
  abci: unused(text("socket", ONE_PROCESS)),
  filter_peers: unused(flag(false, ONE_PROCESS)),

  "rpc.laddr": text("tcp://127.0.0.1:26657", "Where CometBFT's RPC is served."),
  "rpc.cors_allowed_origins": list([], 'Origins allowed by CORS; [] is none, ["*"] is all.'),
  "rpc.cors_allowed_methods": list(["HEAD", "GET", "POST"], "HTTP methods that web pages may use."),
  "rpc.cors_allowed_headers": list(
    ["Origin", "Accept", "Content-Type", "X-Requested-With", "X-Server-Time"],
    "HTTP headers that web pages may send.",
  ),
  "rpc.grpc_laddr": unused(text("", "Transactions are sent by JSON-RPC.")),
  "rpc.grpc_max_open_connections": unused(integer(900, "Transactions are sent by JSON-RPC.")),
  "rpc.unsafe": unused(flag(false, "There are no unsafe methods.")),
  "rpc.max_open_connections": integer(900, "Number of connections at once; 0 means no limit."),
  "rpc.max_subscription_clients": integer(100, "Number of clients that may subscribe."),
  "rpc.max_subscriptions_per_client": integer(5, "Number of subscriptions of one client."),
  "rpc.experimental_subscription_buffer_size": integer(200, "Events buffered for a slow subscriber."),
  "rpc.experimental_websocket_write_buffer_size": integer(200, "Responses buffered for a slow client."),
  "rpc.experimental_close_on_slow_client": flag(false, "Close a slow client's connection in place of dropping events."),
  "rpc.timeout_broadcast_tx_commit": duration("10s", "Time that broadcast_tx_commit waits for the block."),
  "rpc.max_request_batch_size": integer(10, "Number of requests in one batch; 0 means no limit."),
  "rpc.max_body_bytes": integer(1_000_000, "Maximum size of a request's body."),
  "rpc.max_header_bytes": integer(1_048_576, "Maximum size of a request's headers."),
  "rpc.tls_cert_file": text("", "Certificate of the RPC; empty serves without TLS."),
  "rpc.tls_key_file": text("", "Private key of the RPC's certificate."),
  "rpc.pprof_laddr": unused(text("", "Node.js has its own profiler.")),

  "p2p.laddr": text("tcp://0.0.0.0:26656", "Address to listen on for peers."),
  "p2p.members_tls": flag(true, "Use TLS with all peers that support it."),
  "p2p.external_address": text("", "The address that /status shows for peers; empty is that of the listener."),
  "p2p.seeds": commaList("", "Further nodes (id@host:port) to stay connected to."),
  "p2p.persistent_peers": commaList("", "Nodes (id@host:port) to stay connected to."),
  "p2p.addr_book_file": unused(text("config/addrbook.json", PEERS)),
  "p2p.addr_book_strict": unused(flag(true, PEERS)),
  "p2p.max_num_inbound_peers": integer(240, "Number of peers that may connect."),
  "p2p.max_num_outbound_peers": unused(integer(30, PEERS)),
  "p2p.unconditional_peer_ids": unused(commaList("", PEERS)),
  "p2p.persistent_peers_max_dial_period": duration(
    "0s",
    "Longest pause between two attempts to reach a peer; 0 is the built-in one.",
  ),
  "p2p.flush_throttle_timeout": unused(duration("100ms", GOSSIP)),
  "p2p.max_packet_msg_payload_size": unused(integer(1024, GOSSIP)),
  "p2p.send_rate": unused(integer(5_120_000, GOSSIP)),
  "p2p.recv_rate": unused(integer(5_120_000, GOSSIP)),
  "p2p.pex": unused(flag(true, PEERS)),
  "p2p.seed_mode": unused(flag(false, PEERS)),
  "p2p.private_peer_ids": unused(commaList("", PEERS)),
  "p2p.allow_duplicate_ip": unused(flag(false, "Peers are known by their keys, not by addresses.")),
  "p2p.handshake_timeout": unused(duration("20s", "It is a part of dial_timeout.")),
  "p2p.dial_timeout": duration("3s", "Timeout for connecting to a peer, including the handshake."),

  "mempool.type": unused(text("flood", "Transactions go to all peers.")),
  "mempool.recheck": unused(flag(true, "Waiting transactions are checked again after every block.")),
  "mempool.recheck_timeout": unused(duration("1s", ONE_PROCESS)),
  "mempool.broadcast": flag(true, "Relay transactions to peers."),
  "mempool.wal_dir": unused(text("", "Waiting transactions are not stored.")),
  "mempool.size": integer(10_000, "Maximum number of transactions in the mempool."),
  "mempool.max_txs_bytes": integer(POOL_BYTES, "Maximum total size of the mempool."),
  "mempool.cache_size": unused(integer(10_000, "What waits or is in a block is recognized by its hash.")),
  "mempool.keep-invalid-txs-in-cache": unused(flag(false, "A refused transaction may be sent again.")),
  "mempool.max_tx_bytes": integer(TRANSACTION_BYTES, "Maximum size of one transaction."),
  "mempool.max_batch_bytes": unused(integer(0, GOSSIP)),
  "mempool.experimental_max_gossip_connections_to_persistent_peers": unused(integer(0, GOSSIP)),
  "mempool.experimental_max_gossip_connections_to_non_persistent_peers": unused(integer(0, GOSSIP)),

  "statesync.enable": flag(false, "Begin with a snapshot of a peer in place of the first block."),
  "statesync.rpc_servers": unused(commaList("", SNAPSHOT)),
  "statesync.trust_height": integer(0, "A height that you trust; 0 trusts the validators of the genesis."),
  "statesync.trust_hash": text("", "Hash of the block at trust_height, as /block shows it."),
  "statesync.trust_period": unused(duration("168h0m0s", SNAPSHOT)),
  "statesync.discovery_time": duration("15s", "Time to find a peer that has a snapshot."),
  "statesync.temp_dir": unused(text("", PIECES)),
  "statesync.chunk_request_timeout": unused(duration("10s", PIECES)),
  "statesync.chunk_fetchers": unused(integer(4, PIECES)),
  "statesync.max_snapshot_chunks": unused(integer(100_000, PIECES)),
  "blocksync.version": unused(text("v0", "There is one way to catch up.")),

  "consensus.wal_file": unused(text("data/cs.wal/wal", "The log of consensus is in the data folder.")),
  "consensus.timeout_propose": duration("3s", "How long a proposal is waited for."),
  "consensus.timeout_propose_delta": duration("500ms", "Added to timeout_propose in each further round."),
  "consensus.timeout_prevote": duration("1s", "How long more prevotes are waited for."),
  "consensus.timeout_prevote_delta": duration("500ms", "Added to timeout_prevote in each further round."),
  "consensus.timeout_precommit": duration("1s", "How long more precommits are waited for."),
  "consensus.timeout_precommit_delta": duration("500ms", "Added to timeout_precommit in each further round."),
  "consensus.timeout_commit": duration("3s", "Pause after a block."),
  "consensus.double_sign_check_height": integer(
    0,
    "If this key signed one of the last N blocks, wait at least N blocks after a start before signing again.",
  ),
  "consensus.skip_timeout_commit": flag(false, "Go on as soon as all precommits are there."),
  "consensus.create_empty_blocks": flag(true, "Make blocks without transactions too."),
  "consensus.create_empty_blocks_interval": duration(
    "0s",
    "With create_empty_blocks = false: longest pause between two blocks; 0 waits for a transaction.",
  ),
  "consensus.peer_gossip_sleep_duration": unused(duration("100ms", GOSSIP)),
  "consensus.peer_query_maj23_sleep_duration": unused(duration("2s", GOSSIP)),

  "storage.discard_abci_responses": unused(flag(false, "Results of blocks are kept with them.")),
  "tx_index.indexer": text("kv", "kv finds transactions by hash and height, null does not."),
  "tx_index.psql-conn": unused(text("", "Transactions are indexed in the node's own store.")),
  "instrumentation.prometheus": flag(false, "Serve metrics at prometheus_listen_addr, too."),
  "instrumentation.prometheus_listen_addr": text(":26660", "Address that serves /metrics."),
  "instrumentation.max_open_connections": unused(integer(3, "Requests for metrics are short.")),
  "instrumentation.namespace": text("cometbft", "Prefix of the metrics' names."),
} as const;
