/**
 * Calls from the JSON-RPC thread to the chain's thread. What the first can't read from the stores, it requests over a
 * MessagePort. Each call is a message with a number, and its answer has the same number. Events are sent as they
 * happen.
 */
import type { MessagePort } from "node:worker_threads";
import type { Backend, ChainEvent, UnsignedTransaction } from "../backend.ts";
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
import type { StoredBlock } from "./store.ts";

/** The parts of the backend that only the chain's thread can provide. */
export type NodeService = Pick<Backend, "pool" | "signer" | "extension" | "subscribe" | "network"> & {
  /** Like `Chain.settled`. Answers and events wait for it, because their receiver reads the files. */
  readonly settled?: () => Promise<void> | undefined;
};

/**
 * What is sent for each transaction is sent as text, because an array takes several times as long: it gets memory of
 * its own on the other thread.
 */
const asText = (bytes: Bytes): string => toText(bytes, "latin1");

/** The functions for each call. They return only plain data, because the results are sent to another thread. */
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
  minimumTip: async ({ pool }: NodeService) => (await pool.minimumTip?.()) ?? 0n,
  accounts: async ({ signer }: NodeService) => (await signer?.accounts()) ?? [],
  send: ({ signer }: NodeService, transaction: UnsignedTransaction) => signer?.send(transaction),
  sign: ({ signer }: NodeService, address: Address, digest: Hash) => signer?.sign(address, digest),
  peerCount: ({ network }: NodeService) => network?.peerCount(),
  syncing: ({ network }: NodeService) => network?.syncing(),
  extension: ({ extension }: NodeService, method: string, parameters: readonly unknown[]) =>
    extension?.call(method, parameters),
} as const;

type Calls = typeof calls;
type CallName = keyof Calls;
type Rest<F> = F extends (service: NodeService, ...rest: infer R) => unknown ? R : never;
type Answer<F> = F extends (...all: never[]) => infer R ? Awaited<R> : never;

interface Request {
  readonly id: number;
  readonly call: CallName;
  readonly values: readonly unknown[];
}
type Reply =
  | { readonly id: number; readonly result: unknown }
  | {
      readonly id: number;
      readonly error: { readonly code: unknown; readonly message: string; readonly data: unknown };
    }
  | { readonly pending: readonly string[] }
  | { readonly event: ChainEvent };

/** Answers calls from the port until the returned function is called. */
export function serveNode(service: NodeService, port: MessagePort): () => void {
  const reply = afterWrites(service, batchedPost<Reply>(port));
  const answer = async ({ id, call, values }: Request) => {
    try {
      const run = calls[call] as (service: NodeService, ...values: readonly unknown[]) => unknown;
      reply({ id, result: await run(service, ...values) });
    } catch (error) {
      const { code, message, data } = error as { code?: unknown; message: string; data?: unknown };
      reply({ id, error: { code, message, data } });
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
    port.close();
  };
}

/** Returns a function that posts items in order, each once the files have what the chain had at that moment. */
function afterWrites<T>({ settled }: NodeService, post: (item: T) => void): (item: T) => void {
  const held: T[] = [];
  const release = async (first: Promise<void>) => {
    for (let written: Promise<void> | undefined = first; held.length > 0; written = settled?.()) {
      const count = held.length;
      await written;
      for (const item of held.splice(0, count)) post(item);
    }
  };
  return (item) => {
    if (held.length > 0) return void held.push(item);
    const written = settled?.();
    if (!written) return post(item);
    held.push(item);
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
  /** Methods that only this chain has. */
  readonly methods: readonly string[];
}

/**
 * Connects to `serveNode`. `onMessage` is called before each message takes effect, so that everything the chain had
 * stored by then can be read.
 */
export function connectNode(
  port: MessagePort,
  { hasSigner, hasNetwork, hasMinimumTip, methods }: NodeCapabilities,
  onMessage: () => void,
): NodeService {
  const waiting = new Map<number, { resolve(value: unknown): void; reject(error: Error): void }>();
  const listeners = new Set<(event: ChainEvent) => void>();
  let count = 0;
  const notify = (event: ChainEvent) => {
    for (const listener of listeners) listener(event);
  };
  const take = (reply: Reply) => {
    if ("pending" in reply) return notify({ type: "pending", transactions: reply.pending.map(fromText) });
    if ("event" in reply) return notify(reply.event);
    const call = waiting.get(reply.id);
    waiting.delete(reply.id);
    if ("error" in reply) call?.reject(new RemoteError(reply.error));
    else call?.resolve(reply.result);
  };
  port.on("message", (replies: readonly Reply[]) => {
    onMessage();
    for (const reply of replies) take(reply);
  });
  const post = batchedPost<Request>(port);
  const call = <C extends CallName>(call: C, ...values: Rest<Calls[C]>): Promise<Answer<Calls[C]>> =>
    new Promise((resolve, reject) => {
      const id = count++;
      waiting.set(id, { resolve: resolve as (value: unknown) => void, reject });
      post({ id, call, values });
    });
  return {
    pool: {
      add: async (raw, sender) => fromText(await call("add", asText(raw), sender && asText(sender))),
      transaction: async (hash) => {
        const found = await call("transaction", hash);
        return found && unpackTransaction(found);
      },
      nonce: (address) => call("nonce", address),
      status: () => call("status"),
      ...(hasMinimumTip && { minimumTip: () => call("minimumTip") }),
      content: async (address) => {
        const { pending, queued } = await call("content", address);
        return { pending: unpackTransactions(pending), queued: unpackTransactions(queued) };
      },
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
      network: { peerCount: () => call("peerCount") as Promise<number>, syncing: () => call("syncing") },
    }),
    extension: { methods, call: (method, parameters) => call("extension", method, parameters) },
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}
