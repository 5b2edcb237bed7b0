/**
 * RPC over a MessagePort from the JSON-RPC thread to the chain's thread, for whatever can't be read from the stores.
 * `serveNode` is the server and `connectNode` the client. A reply carries its request's id. Events are pushed.
 *
 * Calls block while the chain's thread executes a block. To keep cheap reads fast, the client answers them from a
 * mirror of the transaction pool (pool-mirror.ts) and from the last status that the node pushed.
 */
import { type MessagePort, receiveMessageOnPort } from "node:worker_threads";
import { LastKnown } from "@coracle/base/threads";
import type { Backend, ChainEvent, PoolAccess, UnsignedTransaction } from "../backend.ts";
import { fromText, toText } from "../bytes/text.ts";
import type { Address, Bytes, Hash } from "../types.ts";
import { batchedPost } from "./batched-post.ts";
import {
  packBlock,
  packTransaction,
  packTransactions,
  unpackBlock,
  unpackReceipts,
  unpackTransaction,
  unpackTransactions,
} from "./codec.ts";
import { type MirroredPool, PoolMirror, type PoolUpdate, sendUpdates } from "./pool-mirror.ts";
import type { StoredBlock } from "./store.ts";

/** The parts of the backend that only the chain's thread can provide. */
export type NodeService = Pick<Backend, "pool" | "signer" | "extension" | "subscribe" | "network"> & {
  /** Like `Chain.settled`. Answers and events wait for it, because their receiver reads the files. */
  readonly settled?: () => Promise<void> | undefined;
  /** Like `Chain.hasFailedWrite`. Meanwhile, the copy of the pool keeps the transactions that were mined. */
  readonly hasFailedWrite?: () => boolean;
  /**
   * The pool behind `pool`. If given, JSON-RPC keeps a copy of it and no longer calls `pool.nonce` and `pool.status`,
   * nor `pool.transaction` and `pool.content` for small transactions and short lists. It also gets the minimum tip
   * and the network's status with each block, and uses these while this thread is busy.
   */
  readonly mirroredPool?: MirroredPool | undefined;
};

const nodeStatusOf = async ({ pool, network }: NodeService) => ({
  minimumTip: (await pool.minimumTip?.()) ?? 0n,
  peerCount: (await network?.peerCount()) ?? 0,
  syncing: await network?.syncing(),
});
type NodeStatus = Awaited<ReturnType<typeof nodeStatusOf>>;

/** Bytes are posted as strings: cloning a Uint8Array allocates a buffer, which takes several times as long. */
const asText = (bytes: Bytes): string => toText(bytes, "latin1");

/** The server's handlers. They return only plain data, because the results are sent to another thread. */
const calls = {
  add: async ({ pool }: NodeService, raw: string, sender?: string) =>
    asText(await pool.add(fromText(raw), sender === undefined ? undefined : fromText(sender))),
  transaction: async ({ pool }: NodeService, hash: Hash) => {
    const found = await pool.transaction(hash);
    return found && packTransaction(found);
  },
  nonce: ({ pool }: NodeService, address: Address) => pool.nonce(address),
  status: ({ pool }: NodeService) => pool.status(),
  content: async ({ pool }: NodeService, address?: Address) => {
    const { pending, queued } = await pool.content(address);
    return { pending: packTransactions(pending), queued: packTransactions(queued) };
  },
  pendingBlock: async ({ pool }: NodeService): Promise<StoredBlock> => packBlock(await pool.pendingBlock()),
  accounts: async ({ signer }: NodeService) => (await signer?.accounts()) ?? [],
  send: ({ signer }: NodeService, transaction: UnsignedTransaction) => signer?.send(transaction),
  sign: ({ signer }: NodeService, address: Address, digest: Hash) => signer?.sign(address, digest),
  nodeStatus: nodeStatusOf,
  extension: ({ extension }: NodeService, method: string, parameters: readonly unknown[]) =>
    extension?.call(method, parameters),
} as const;

type Calls = typeof calls;
type CallName = keyof Calls;
type ArgumentsOf<F> = F extends (service: NodeService, ...rest: infer R) => unknown ? R : never;
type ResultOf<F> = F extends (...all: never[]) => infer R ? Awaited<R> : never;
type Call = <C extends CallName>(call: C, ...values: ArgumentsOf<Calls[C]>) => Promise<ResultOf<Calls[C]>>;

/** A tuple, because that is faster to send than an object. */
type Request = readonly [id: number, call: CallName, ...values: unknown[]];
type Reply =
  | { readonly id: number; readonly result: unknown }
  | {
      readonly id: number;
      readonly error: { readonly code: unknown; readonly message: string; readonly data: unknown };
    }
  | { readonly pending: readonly string[] }
  | { readonly event: ChainEvent }
  | { readonly nodeStatus: NodeStatus }
  /** Marks the end of the mirror's initial contents. */
  | { readonly isMirrored: true }
  | PoolUpdate;

/** Answers calls from the port until the returned function is called. */
export function serveNode(service: NodeService, port: MessagePort): () => void {
  let openCalls = 0;
  const post = batchedPost<Reply>(port, () => openCalls > 0); // Urgent while a caller waits.
  const reply = afterWrites(service, deferringUpdates(service, post));
  const stopMirror = service.mirroredPool && feedMirror(service, service.mirroredPool, post, reply);
  const answer = async ([id, call, ...values]: Request) => {
    openCalls++;
    try {
      const run = calls[call] as (service: NodeService, ...values: readonly unknown[]) => unknown;
      reply({ id, result: await run(service, ...values) });
    } catch (error) {
      const { code, message, data } = error as { code?: unknown; message: string; data?: unknown };
      reply({ id, error: { code, message, data } });
    } finally {
      openCalls--;
    }
  };
  port.on("message", (requests: readonly Request[]) => {
    for (const request of requests) void answer(request);
  });
  const unsubscribe = service.subscribe((event) =>
    reply(event.type === "pending" ? { pending: event.transactions.map(asText) } : { event }),
  );
  return () => {
    unsubscribe();
    stopMirror?.();
    port.close();
  };
}

type Post = (reply: Reply) => void;

/** Pushes pool updates and the node's status to the JSON-RPC thread, until the returned function is called. */
function feedMirror(service: NodeService, pool: MirroredPool, atOnce: Post, afterWrites: Post): () => void {
  // If this fails, so does the next call for the status, and its client gets the error.
  const sendStatus = () =>
    void nodeStatusOf(service).then(
      (nodeStatus) => afterWrites({ nodeStatus }),
      () => undefined,
    );
  const unwatch = sendUpdates(pool, { atOnce, afterWrites });
  afterWrites({ isMirrored: true });
  sendStatus();
  const unsubscribe = service.subscribe(({ type }) => type !== "pending" && sendStatus());
  return () => {
    unwatch();
    unsubscribe();
  };
}

/** Bounds memory if the disk stays full. Beyond it, updates are released although their blocks are not stored. */
const MAX_DEFERRED_UPDATES = 20_000;
const WRITE_POLL_MS = 100;

/**
 * Wraps `post` to hold back the pool's updates while the disk refuses writes. Otherwise a mined transaction would be
 * neither in the mirror nor in the files. Other replies pass, so that calls are still answered.
 */
function deferringUpdates({ hasFailedWrite, settled }: NodeService, post: Post): Post {
  const deferred: PoolUpdate[] = [];
  let timer: NodeJS.Timeout | undefined;
  const release = () => {
    clearInterval(timer);
    for (const update of deferred.splice(0)) post(update);
  };
  const defer = (update: PoolUpdate) => {
    if (deferred.push(update) > 1) return;
    // On an idle node, no reply follows the write that succeeds.
    timer = setInterval(() => {
      if (!hasFailedWrite?.() && !settled?.()) release();
    }, WRITE_POLL_MS).unref();
  };
  return (reply) => {
    const isDeferring = hasFailedWrite?.() && deferred.length < MAX_DEFERRED_UPDATES;
    if (isDeferring && isUpdate(reply)) return defer(reply);
    if (!isDeferring && deferred.length > 0) release();
    post(reply);
  };
}

/** Wraps `post` so that each item waits, in order, until the chain's earlier writes are on disk. */
function afterWrites<T>({ settled }: NodeService, post: (item: T) => void): (item: T) => void {
  const deferred: T[] = [];
  const release = async (first: Promise<void>) => {
    for (let written: Promise<void> | undefined = first; deferred.length > 0; written = settled?.()) {
      const count = deferred.length;
      await written;
      for (const item of deferred.splice(0, count)) post(item);
    }
  };
  return (item) => {
    if (deferred.length > 0) return void deferred.push(item);
    const written = settled?.();
    if (!written) return post(item);
    deferred.push(item);
    void release(written);
  };
}

/** An error that was thrown on the chain's thread, with its code. */
class RemoteError extends Error {
  override readonly name = "RemoteError";
  readonly code: unknown;
  readonly data: unknown;
  constructor({ code, message, data }: { code: unknown; message: string; data: unknown }) {
    super(message);
    this.code = code;
    this.data = data;
  }
}

export interface NodeCapabilities {
  readonly hasSigner: boolean;
  readonly hasNetwork: boolean;
  readonly hasMinimumTip?: boolean;
  /** The names of the chain's custom JSON-RPC methods. */
  readonly methods: readonly string[];
}

/**
 * Connects to `serveNode`. `onMessage` runs before each message is handled, so that the caller can refresh its view of
 * the stores. `storedNonce` reads an account's nonce after the newest block, if that state is stored.
 */
export function connectNode(
  port: MessagePort,
  { hasSigner, hasNetwork, hasMinimumTip, methods }: NodeCapabilities,
  onMessage: () => void,
  storedNonce: (address: Address) => bigint | undefined = () => undefined,
): NodeService {
  const { call, settle } = callerOf(port);
  const listeners = new Set<(event: ChainEvent) => void>();
  const mirror = new PoolMirror();
  const lastKnown = new LastKnown(() => call("nodeStatus"));
  let isMirrored = false;
  const notify = (event: ChainEvent) => {
    for (const listener of listeners) listener(event);
  };
  const handle = (reply: Reply) => {
    if (isUpdate(reply)) mirror.apply(reply);
    else if ("id" in reply) settle(reply);
    else if ("pending" in reply) notify({ type: "pending", transactions: reply.pending.map(fromText) });
    else if ("event" in reply) notify(reply.event);
    else if ("nodeStatus" in reply) lastKnown.value = reply.nodeStatus;
    else isMirrored = true;
  };
  const receive = (replies: readonly Reply[]) => {
    onMessage();
    for (const reply of replies) handle(reply);
  };
  port.on("message", receive);
  /** Undefined until the mirror is filled. Drains the port first: a client may know of a change still queued there. */
  const currentMirror = async () => {
    // If the caller is an event listener, the rest of the current batch must be processed first.
    await undefined;
    for (let next = receiveMessageOnPort(port); next; next = receiveMessageOnPort(port)) receive(next.message);
    return isMirrored ? mirror : undefined;
  };
  return {
    pool: {
      add: async (raw, sender) => fromText(await call("add", asText(raw), sender && asText(sender))),
      ...poolReads(call, currentMirror, storedNonce),
      ...(hasMinimumTip && { minimumTip: async () => (await lastKnown.read()).minimumTip }),
      pendingBlock: async () => {
        const packed = await call("pendingBlock");
        return { block: unpackBlock(packed), receipts: unpackReceipts(packed.receipts) };
      },
    },
    ...(hasSigner && {
      signer: {
        accounts: () => call("accounts"),
        send: (transaction) => call("send", transaction) as Promise<Hash>,
        sign: (address, digest) => call("sign", address, digest) as Promise<Bytes>,
      },
    }),
    ...(hasNetwork && {
      network: {
        peerCount: async () => (await lastKnown.read()).peerCount,
        syncing: async () => (await lastKnown.read()).syncing,
      },
    }),
    extension: { methods, call: (method, parameters) => call("extension", method, parameters) },
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}

/** Matches replies to calls: `call` sends a request, and `settle` resolves it with its reply. */
function callerOf(port: MessagePort) {
  const waiting = new Map<number, { resolve(value: unknown): void; reject(error: Error): void }>();
  // Post a lone call at once. If others are in flight, more are likely to come in this turn, so batch them.
  const post = batchedPost<Request>(port, () => waiting.size === 1);
  let nextId = 0;
  const call: Call = (call, ...values) =>
    new Promise((resolve, reject) => {
      const id = nextId++;
      waiting.set(id, { resolve: resolve as (value: unknown) => void, reject });
      post([id, call, ...values]);
    });
  const settle = (reply: Extract<Reply, { id: number }>) => {
    const caller = waiting.get(reply.id);
    waiting.delete(reply.id);
    if ("error" in reply) caller?.reject(new RemoteError(reply.error));
    else caller?.resolve(reply.result);
  };
  return { call, settle };
}

const isUpdate = (reply: Reply): reply is PoolUpdate => Array.isArray(reply);

/** Reads the pool from the mirror, and falls back to a call to the chain's thread. */
function poolReads(
  call: Call,
  currentMirror: () => Promise<PoolMirror | undefined>,
  storedNonce: (address: Address) => bigint | undefined,
): Pick<PoolAccess, "transaction" | "nonce" | "status" | "content"> {
  return {
    transaction: async (hash) => {
      const mirror = await currentMirror();
      const copied = mirror ? mirror.transaction(hash) : "not-copied";
      if (copied !== "not-copied") return copied;
      const found = await call("transaction", hash);
      return found && unpackTransaction(found);
    },
    nonce: async (address) => {
      const mirror = await currentMirror();
      const stored = mirror && storedNonce(address);
      return mirror && stored !== undefined ? mirror.nextNonce(address, stored) : call("nonce", address);
    },
    status: async () => (await currentMirror())?.status ?? call("status"),
    content: async (address) => {
      const copied = (await currentMirror())?.content(address, storedNonce);
      if (copied) return copied;
      const { pending, queued } = await call("content", address);
      return { pending: unpackTransactions(pending), queued: unpackTransactions(queued) };
    },
  };
}
