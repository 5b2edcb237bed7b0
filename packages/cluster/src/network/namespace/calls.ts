/** Calls of functions in another thread or process. Between processes, a result may be a socket. */
import type { SendHandle } from "node:child_process";
import { EventEmitter } from "node:events";
import { messageOf } from "@coracle/base";
import { NetworkError } from "../errors.ts";

export interface Request {
  readonly id: number;
  readonly name: string;
  readonly args: readonly unknown[];
}

export interface Reply {
  readonly id: number;
  readonly value?: unknown;
  readonly error?: string;
}

type Functions = Record<string, (...args: never[]) => Promise<unknown>>;

export class Caller<F extends Functions> {
  readonly #send: (request: Request) => void;
  readonly #waiting = new Map<number, (reply: Reply) => void>();
  #lastId = 0;
  #endReason: string | undefined;

  constructor(send: (request: Request) => void) {
    this.#send = send;
  }

  /** Rejects with NetworkError if the function fails, or the other side has ended. */
  async call<N extends keyof F & string>(name: N, ...args: Parameters<F[N]>): Promise<Awaited<ReturnType<F[N]>>> {
    const id = ++this.#lastId;
    const { value, error } = await new Promise<Reply>((resolve) => {
      if (this.#endReason !== undefined) return resolve({ id, error: this.#endReason });
      this.#waiting.set(id, resolve);
      this.#send({ id, name, args });
    });
    if (error !== undefined) throw new NetworkError("PodNetworkFailed", error);
    return value as Awaited<ReturnType<F[N]>>;
  }

  receive(reply: Reply, handle?: SendHandle): void {
    this.#waiting.get(reply.id)?.(handle ? { ...reply, value: handle } : reply);
    this.#waiting.delete(reply.id);
  }

  end(reason: string): void {
    this.#endReason ??= reason;
    for (const id of this.#waiting.keys()) this.receive({ id, error: reason });
  }
}

export async function answer(functions: Functions, { id, name, args }: Request): Promise<[Reply, SendHandle?]> {
  try {
    const value = await functions[name]?.(...(args as never[]));
    return value instanceof EventEmitter ? [{ id }, value as SendHandle] : [{ id, value }];
  } catch (error) {
    return [{ id, error: messageOf(error) }];
  }
}
