/**
 * The answers of the REST API. The names of the fields are a contract with its clients. Amounts are satoshis, times are
 * seconds since 1970, and hashes are hexadecimal. The web pages also use these types, so this file must not import
 * anything.
 */

export interface ChainView {
  readonly chain: string;
  readonly height: number;
  readonly difficulty: number;
  readonly total_blocks: number;
  readonly total_transactions: number;
  readonly mempool_size: number;
  /** In virtual bytes. */
  readonly mempool_vsize: number;
  readonly last_block_hash: string;
  readonly last_block_timestamp: number;
  /** False while the node is fetching blocks that peers are known to have. */
  readonly synced: boolean;
  /** The height of the best known header. `height` equals it once the node is synchronised. */
  readonly headers: number;
}

export interface BlockView {
  readonly hash: string;
  readonly previous_hash: string;
  readonly timestamp: number;
  readonly height: number;
  readonly nonce: number;
  readonly difficulty: number;
  readonly transaction_count: number;
  readonly merkle_root: string;
  readonly size_bytes: number;
  readonly confirmations: number;
}

export interface InputView {
  /** Null for a coinbase. */
  readonly txid: string | null;
  readonly vout: number;
  /** Null if the script has no address, or if the spent output is not known here. */
  readonly address: string | null;
  readonly value: number | null;
}

export interface OutputView {
  readonly n: number;
  readonly address: string | null;
  readonly value: number;
  readonly script: string;
}

export interface TransactionView {
  readonly txid: string;
  /** Null while the transaction is in the mempool. */
  readonly block_hash: string | null;
  readonly block_height: number | null;
  /** The time of the block, or when the transaction entered the mempool. */
  readonly timestamp: number;
  readonly confirmations: number;
  readonly coinbase: boolean;
  readonly size_bytes: number;
  readonly virtual_size: number;
  readonly fee: number | null;
  readonly inputs: readonly InputView[];
  readonly outputs: readonly OutputView[];
}

export interface BalanceView {
  readonly address: string;
  readonly balance: number;
  /** The sum of changes by transactions in the mempool. */
  readonly unconfirmed_balance: number;
  readonly utxo_count: number;
}

/** An address with its data from the chain, and from the node's wallet if it belongs to it. */
export interface AddressView extends BalanceView {
  readonly transaction_count: number;
  readonly label: string | null;
  readonly mine: boolean;
}

export interface WalletAddressView {
  readonly address: string;
  readonly label: string | null;
  readonly change: boolean;
  readonly used: boolean;
}

export interface WalletView {
  /** The wallet's id in routes: its name or, with several webservers, `POD:NAME`, such as `webserver-0:name`. */
  readonly id: string;
  readonly name: string;
  readonly encrypted: boolean;
  /** The wallet is encrypted, and the passphrase is currently not known. */
  readonly locked: boolean;
  readonly scanning: boolean;
  readonly height: number;
  readonly transactions: number;
  /** The amount that can be spent. */
  readonly balance: number;
  readonly pending: number;
  readonly immature: number;
  /** Whether its owner has confirmed a backup of the mnemonic. */
  readonly words_confirmed: boolean;
}

/** What a payment would cost. */
export interface PaymentPreview {
  readonly to_address: string;
  /** What the receiver gets. */
  readonly amount: number;
  readonly fee: number;
  /** Amount and fee. */
  readonly total: number;
  /** What comes back to the wallet. */
  readonly change: number;
  /** What can still be spent afterwards, the change included. */
  readonly left: number;
  readonly virtual_size: number;
}

/** What a higher fee would be. Rates are satoshis per virtual byte. */
export interface BumpPreview {
  readonly fee: number;
  readonly old_fee: number;
  readonly fee_rate: number;
  readonly old_fee_rate: number;
}

export interface HistoryView {
  readonly txid: string;
  readonly category: "send" | "receive" | "generate" | "immature" | "orphan";
  readonly address: string | null;
  readonly amount: number;
  readonly fee: number | null;
  readonly label: string | null;
  readonly status: "confirmed" | "mempool" | "inactive" | "conflicted" | "abandoned";
  readonly confirmations: number;
  readonly timestamp: number;
  readonly replaceable: boolean;
  /** The payment that took its place with a higher fee. */
  readonly replaced_by: string | null;
  readonly comment: string | null;
}

export interface HealthView {
  readonly status: "healthy" | "degraded" | "unhealthy";
  readonly version: string;
  readonly uptime_seconds: number;
  readonly blockchain_height: number;
  readonly connected_peers: number;
  readonly memory_usage_mb: number;
  readonly rate_limits: { readonly mode: string; readonly degraded: string | null };
  readonly reason: string | null;
}

export interface MiningView {
  readonly blocks: number;
  readonly currentblocksize: number;
  readonly currentblocktx: number;
  readonly difficulty: number;
  readonly networkhashps: number;
  readonly pooledtx: number;
  readonly chain: string;
  readonly warnings: string;
  /** Hashes per second of this node's own threads; 0 if it doesn't mine. */
  readonly hashps: number;
  readonly mining: boolean;
  /** Whether the background miner is running. It mines whenever its policy, the sync and the disk allow it. */
  readonly background: boolean;
}

export interface PeerView {
  readonly address: string;
  readonly inbound: boolean;
  readonly agent: string;
  readonly height: number;
  readonly ping_ms: number | null;
  readonly connected_seconds: number;
  readonly bytes_sent: number;
  readonly bytes_received: number;
}

/** In satoshis per virtual byte, for confirmation within different numbers of blocks. */
export interface FeesView {
  readonly minimum: number;
  readonly fast: number;
  readonly normal: number;
  readonly slow: number;
}

export interface FoundView {
  readonly kind: "block" | "transaction" | "address";
  /** The hash, transaction id or address, in the form that the other routes accept. */
  readonly id: string;
}

export interface Page<T> {
  readonly items: readonly T[];
  readonly page: number;
  readonly limit: number;
  readonly total: number;
}

export interface PageRequest {
  /** The first page is 1. */
  readonly page: number;
  readonly limit: number;
}
