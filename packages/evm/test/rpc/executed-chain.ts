/** A chain in memory that executes its blocks, as a backend of JSON-RPC. */
import { decodeBlock, ommersHashOf, transactionsRootOf } from "../../src/block/block.ts";
import { bloomOf, joinBlooms } from "../../src/block/bloom.ts";
import { blobBaseFee, nextBaseFee, nextExcessBlobGas } from "../../src/block/fees.ts";
import { hashHeader } from "../../src/block/header.ts";
import { receiptsRootOf } from "../../src/block/receipt.ts";
import { payRewards } from "../../src/block/rewards.ts";
import { collectRequests, payWithdrawals, requestsHashOf } from "../../src/block/system.ts";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { genesisBlock } from "../../src/chain/genesis.ts";
import { createMachine } from "../../src/execute/create-machine.ts";
import { ForkSchedule } from "../../src/forks/schedule.ts";
import { Pool } from "../../src/pool/pool.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { beginReplay, replayTransaction } from "../../src/rpc/trace/replay.ts";
import { genesisChanges } from "../../src/state/genesis.ts";
import { openStateStore } from "../../src/state/store.ts";
import { decodeTransaction } from "../../src/transaction/codec.ts";
import { EMPTY_ROOT } from "../../src/trie/node.ts";

export class ExecutedChain {
  readonly forks;
  readonly chainId;
  readonly #store = openStateStore({ history: 1_000 });
  readonly #machine = createMachine({ precompiles });
  readonly #blocks = new Map();
  readonly #positions = new Map();
  readonly #canonical: Uint8Array[] = [];
  readonly #listeners = new Set<(event) => void>();

  constructor(genesis) {
    this.forks = ForkSchedule.from(genesis.config);
    this.chainId = this.forks.chainId;
    const allocation = genesisChanges(genesis.alloc);
    const first = genesisBlock(genesis, this.#store.draft(EMPTY_ROOT, allocation).root);
    this.#add(first, [], allocation, EMPTY_ROOT);
  }

  heads = () => ({ latest: this.#canonical.at(-1)!, safe: this.#canonical.at(-1), finalized: this.#canonical.at(-1) });
  hashAt = (number) => this.#canonical[Number(number)];
  header = (hash) => this.#blocks.get(toHex(hash))?.block.header;
  block = (hash) => this.#blocks.get(toHex(hash))?.block;
  receipts = (hash) => this.#blocks.get(toHex(hash))?.receipts;
  position = (hash) => this.#positions.get(toHex(hash));
  state = (hash) => this.#store.reader(this.header(hash).stateRoot);
  draft = (parent, changes) =>
    this.#store.draft(parent instanceof Uint8Array ? this.header(parent).stateRoot : parent, changes);
  prove = (hash, address, keys) => {
    const proof = this.#store.prove(address, keys, this.header(hash).stateRoot);
    return { account: proof.accountProof, storageHash: proof.storageRoot, storage: proof.storageProof };
  };
  subscribe = (listener) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  get head() {
    return this.header(this.heads().latest);
  }

  /** Adds a block that another node made. Throws if its state has another root here. */
  import(encoded) {
    const block = decodeBlock(encoded);
    const { receipts, changes } = this.#execute(block);
    this.#add(block, receipts, changes, this.header(block.header.parentHash).stateRoot);
  }

  /** Makes a block of these transactions. Only for chains on which all forks are active. */
  mine(transactions) {
    const parent = this.head;
    const rules = this.forks.rules(parent.number + 1n, parent.timestamp + 12n);
    const draft = {
      ...parent,
      parentHash: hashHeader(parent),
      ommersHash: ommersHashOf([]),
      number: parent.number + 1n,
      timestamp: parent.timestamp + 12n,
      baseFeePerGas: nextBaseFee(parent),
      excessBlobGas: nextExcessBlobGas(parent, rules),
    };
    const run = this.#execute({ header: draft, transactions, ommers: [], withdrawals: [] });
    const header = {
      ...draft,
      gasUsed: run.receipts.at(-1)?.cumulativeGasUsed ?? 0n,
      stateRoot: this.#store.draft(parent.stateRoot, run.changes).root,
      transactionsRoot: transactionsRootOf(transactions),
      receiptsRoot: receiptsRootOf(run.receipts),
      logsBloom: joinBlooms(run.receipts.map(({ logsBloom }) => logsBloom)),
      requestsHash: requestsHashOf(run.requests),
    };
    this.#add({ header, transactions, ommers: [], withdrawals: [] }, run.receipts, run.changes, parent.stateRoot);
  }

  backend() {
    const { head } = this;
    const rules = this.forks.rulesOf(head);
    const blobFee = blobBaseFee(nextExcessBlobGas(head, rules), rules.blobs);
    const pool = new Pool(
      {
        rules,
        gasLimit: head.gasLimit,
        baseFee: nextBaseFee(head),
        blobBaseFee: blobFee,
        maxBlobs: rules.blobs?.max ?? 0,
      },
      (address) => this.state(this.heads().latest).account(address),
    );
    return {
      chain: this,
      machine: { precompiles },
      pool: {
        add: async (raw) => {
          const transaction = decodeTransaction(raw);
          pool.add(transaction as never, transaction.encoded.length, 0);
          return transaction.hash;
        },
        transaction: async (hash) => pool.get(hash),
        nonce: async (address) => pool.nextNonce(address),
        status: async () => ({ pending: pool.size.pending, queued: pool.size.all - pool.size.pending }),
        content: async (address) => pool.content(address),
      },
      subscribe: this.subscribe,
    };
  }

  #execute(block) {
    const { header, transactions, ommers, withdrawals = [] } = block;
    const parent = this.header(header.parentHash);
    const rules = this.forks.rulesOf(header);
    const replayer = { chain: this, machine: this.#machine } as never;
    beginReplay(replayer, this.#store.reader(parent.stateRoot), block);
    let cumulativeGasUsed = 0n;
    const receipts = transactions.map((transaction) => {
      const { gasUsed, status, logs } = replayTransaction(replayer, transaction);
      cumulativeGasUsed += gasUsed;
      const root = () => this.#store.draft(parent.stateRoot, this.#machine.changes()).root;
      const outcome = rules.isByzantium ? { status } : { stateRoot: root() };
      return { type: transaction.type, ...outcome, cumulativeGasUsed, logsBloom: bloomOf(logs), logs };
    });
    const logs = receipts.flatMap((receipt) => receipt.logs);
    const contract = this.forks.depositContract;
    const requests = rules.isPrague ? collectRequests(this.#machine, logs, contract && fromHex(contract)) : [];
    payWithdrawals(this.#machine, withdrawals);
    payRewards(this.#machine, header, ommers, rules);
    return { receipts, requests, changes: this.#machine.changes() };
  }

  #add(block, receipts, changes, parentRoot) {
    const { header, transactions } = block;
    const hash = hashHeader(header);
    const root = toHex(this.#store.commit(parentRoot, changes, { number: Number(header.number), hash } as never));
    if (root !== toHex(header.stateRoot)) throw new TypeError(`block ${header.number} has another state root: ${root}`);
    this.#blocks.set(toHex(hash), { block, receipts });
    for (const [index, transaction] of transactions.entries())
      this.#positions.set(toHex(transaction.hash), { block: hash, index });
    this.#canonical.push(hash);
    for (const listener of this.#listeners) listener({ type: "head", disconnected: [], connected: [hash] });
  }
}
