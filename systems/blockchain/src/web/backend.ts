/**
 * What the web server needs from the node: the data in the form in which it is shown, and a few actions. `nodeBackend`
 * implements it.
 */
import type { Wallets } from "../wallet/api.ts";
import type { ConfirmedMnemonics } from "./confirmed-mnemonics.ts";
import type {
  AddressView,
  BlockView,
  ChainView,
  FeesView,
  FoundView,
  MiningView,
  Page,
  PageRequest,
  PeerView,
  TransactionView,
} from "./views.ts";

/**
 * Methods accept text from clients and reject with BlockchainError("bad-request") if it is invalid. Undefined means
 * that this node does not know the item.
 */
export interface WebBackend {
  readonly network: string;
  chain(): ChainView;
  /** Newest first. */
  blocks(request: PageRequest): Promise<Page<BlockView>>;
  /** Finds a block by its hash, or by its height (in digits) in the active chain. */
  block(hashOrHeight: string): Promise<BlockView | undefined>;
  /** In the order of the block. */
  blockTransactions(hashOrHeight: string, request: PageRequest): Promise<Page<TransactionView> | undefined>;
  /** Confirmed transactions, newest first. */
  transactions(request: PageRequest): Promise<Page<TransactionView>>;
  transaction(txid: string): Promise<TransactionView | undefined>;
  mempool(request: PageRequest): Promise<Page<TransactionView>>;
  mempoolTransaction(txid: string): Promise<TransactionView | undefined>;
  address(address: string): Promise<AddressView>;
  /** Unconfirmed transactions, then confirmed ones, newest first. */
  addressTransactions(address: string, request: PageRequest): Promise<Page<TransactionView>>;
  search(text: string): Promise<FoundView | undefined>;
  fees(): FeesView;
  mining(): MiningView;
  /** Starts or stops the background miner. Rejects with BlockchainError("rejected") if this node can't mine. */
  setMining(on: boolean): Promise<MiningView>;
  peers(): readonly PeerView[];
  readonly wallets: Wallets;
  readonly confirmedMnemonics: ConfirmedMnemonics;
  /** Resolves with the transaction id. Rejects with BlockchainError("rejected") and the reason. */
  broadcast(hex: string): Promise<string>;
  /** Mines blocks now and resolves with their hashes. Stops early if aborted or after `maxTries` nonces. */
  generate(options: {
    readonly blocks: number;
    readonly address: string;
    readonly maxTries: number;
    readonly signal: AbortSignal;
  }): Promise<readonly string[]>;
  /** Why this node should not get traffic. Undefined if it may. */
  notReady(): string | undefined | Promise<string | undefined>;
  /** Why this node should be restarted. Undefined if a restart would not help. */
  notLive(): string | undefined | Promise<string | undefined>;
  subscribe(listener: (event: NodeEvent) => void): () => void;
}

/** Events that the pages receive. */
export type NodeEvent =
  | { readonly kind: "block"; readonly block: BlockView }
  /** A block left the active chain. */
  | { readonly kind: "reorganised"; readonly hash: string; readonly height: number }
  /** The mempool changed, perhaps many times. */
  | { readonly kind: "mempool"; readonly mempool_size: number; readonly mempool_vsize: number }
  | {
      readonly kind: "payment";
      readonly wallet: string;
      readonly txid: string;
      readonly amount: number;
      readonly state: string;
    };
