/** A minimal node, for tests of the web server alone. */
import { BlockchainError } from "../../../src/errors.ts";
import { mapSteps } from "../../../src/time-slices.ts";
import type { Wallet, Wallets } from "../../../src/wallet/api.ts";
import type { SendOptions } from "../../../src/wallet/types.ts";
import type { NodeEvent, WebBackend } from "../../../src/web/backend.ts";
import { pageOf } from "../../../src/web/routes/route.ts";
import type { BlockView, TransactionView } from "../../../src/web/views.ts";

export const id = (n: number): string => n.toString(16).padStart(64, "0");
export const someAddress = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";

export const blockView = (height: number): BlockView => ({
  hash: id(height + 1),
  previous_hash: id(height),
  timestamp: 1_700_000_000 + height * 10,
  height,
  nonce: 7,
  difficulty: 1,
  transaction_count: 1,
  merkle_root: id(9),
  size_bytes: 250,
  confirmations: 1,
});

export const transactionView = (n: number): TransactionView => ({
  txid: id(n),
  block_hash: null,
  block_height: null,
  timestamp: 1_700_000_000,
  confirmations: 0,
  coinbase: false,
  size_bytes: 200,
  virtual_size: 140,
  fee: 140,
  inputs: [{ txid: id(1), vout: 0, address: someAddress, value: 5000 }],
  outputs: [{ n: 0, address: someAddress, value: 4860, script: "00" }],
});

export interface FakeBackend extends WebBackend {
  readonly calls: string[];
  unready: string | undefined;
  unlive: string | undefined;
  emit(event: NodeEvent): void;
}

export function fakeBackend(height = 30, walletNames: readonly string[] = ["default"]): FakeBackend {
  const listeners = new Set<(event: NodeEvent) => void>();
  const calls: string[] = [];
  const wallets = fakeWallets(calls, walletNames);
  const blocks = Array.from({ length: height + 1 }, (_, index) => blockView(height - index));
  const pool = Array.from({ length: 3 }, (_, index) => transactionView(index + 100));
  const mining = {
    blocks: height,
    currentblocksize: 0,
    currentblocktx: 0,
    difficulty: 1,
    networkhashps: 10,
    pooledtx: pool.length,
    chain: "regtest",
    warnings: "",
    hashps: 0,
    mining: false,
    background: false,
  };
  return {
    calls,
    unready: undefined,
    unlive: undefined,
    network: "regtest",
    chain: () => ({
      chain: "regtest",
      height,
      difficulty: 1,
      total_blocks: height + 1,
      total_transactions: height + 1,
      mempool_size: pool.length,
      mempool_vsize: 420,
      last_block_hash: id(height + 1),
      last_block_timestamp: 1_700_000_000,
      synced: true,
      headers: height,
    }),
    blocks: async (request) => pageOf(blocks, request),
    block: async (text) => blocks.find((block) => block.hash === text || String(block.height) === text),
    blockTransactions: async (text, request) =>
      blocks.some(({ hash }) => hash === text) ? pageOf(pool, request) : undefined,
    transactions: async (request) => pageOf(pool, request),
    transaction: async (text) => pool.find(({ txid }) => txid === text),
    mempool: async (request) => pageOf(pool, request),
    mempoolTransaction: async (text) => pool.find(({ txid }) => txid === text),
    address: async (address) => ({
      address,
      balance: 5,
      unconfirmed_balance: -1,
      utxo_count: 1,
      transaction_count: 2,
      label: null,
      mine: wallets.loaded().some((wallet) => wallet.address(address) !== undefined),
    }),
    addressTransactions: async (_, request) => pageOf(pool, request),
    search: async (text) => (text === "0" ? { kind: "block", id: id(1) } : undefined),
    fees: () => ({ minimum: 1, fast: 3, normal: 2, slow: 1 }),
    mining: () => mining,
    setMining: async (on) => {
      calls.push(`mining ${on}`);
      return { ...mining, background: on };
    },
    peers: () => [],
    wallets,
    confirmedMnemonics: { has: () => true, add: async () => undefined },
    broadcast: async () => {
      throw new BlockchainError("rejected", "bad-txns-inputs-missingorspent");
    },
    generate: async ({ blocks: count }) => {
      calls.push(`generate ${count}`);
      return Array.from({ length: count }, (_, index) => id(index));
    },
    notReady() {
      return this.unready;
    },
    notLive() {
      return this.unlive;
    },
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    emit(event) {
      for (const listener of listeners) listener(event);
    },
  };
}

/** Each wallet has one address, and that of `default` is `someAddress`. */
export const addressOf = (name: string): string => (name === "default" ? someAddress : `${name}-address-of-a-test`);

function fakeWallets(calls: string[], names: readonly string[]): Wallets {
  const walletOf = (name: string): Wallet =>
    ({
      name,
      info: () => ({
        name,
        encrypted: false,
        unlockedUntil: undefined,
        scanning: false,
        height: 1,
        transactions: 0,
        fingerprint: "00000000",
      }),
      balances: () => ({ trusted: 10, pending: 0, immature: 0, confirmed: 10 }),
      changeGuard: () => () => true,
      addresses: () => mapSteps([name], () => ({ address: addressOf(name), label: "tea", change: false, used: true })),
      address: (text: string) => (text === addressOf(name) ? { address: text } : undefined),
      newAddress: async () => addressOf(name),

      descriptors: () => [],
      historyPage: () => ({ entries: [], total: 0 }),
      lock: () => undefined,
      mnemonic: () => `words of ${name}`,
      transaction: () => undefined,
      send: async (payments: unknown, options: SendOptions) => {
        const sent = { txid: id(5), fee: 140, vsize: 140 };
        await options.onSigned?.(sent);
        calls.push(`send ${JSON.stringify(payments)} ${JSON.stringify(options)}`);
        return sent;
      },
    }) as unknown as Wallet;
  const all = new Map(names.map((name) => [name, walletOf(name)]));
  return {
    loaded: () => [...all.values()],
    names: () => [...all.keys()],
    get: (name: string) => all.get(name),
    create: async (name: string) => all.set(name, walletOf(name)).get(name),
    defaultWallet: async () => all.get("default") ?? all.set("default", walletOf("default")).get("default"),
  } as unknown as Wallets;
}
