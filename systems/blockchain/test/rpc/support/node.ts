/** A node whose methods are called directly, without a server. */
import { createInvoke } from "../../../src/rpc/invoke.ts";
import { rpcMethods } from "../../../src/rpc/rpc-methods.ts";
import { type NodeOptions, TestNode } from "../../chain/support/node.ts";

/** `more` replaces parts of what the methods use. */
export async function openRpc(options?: NodeOptions, more = {}) {
  const node = await TestNode.open(options);
  const { chain, mempool, miner, clock } = node;
  const context = {
    chain,
    mempool,
    miner,
    userAgent: "/test/",
    startedAtMs: 0,
    listsTransactionIndex: true,
    now: clock.wallMs,
    ...more,
  };
  const invoke = createInvoke(context, rpcMethods());
  return {
    node,
    invoke,
    /** Answers as a client sees them. */
    call: async (method, ...params) => {
      const signal = new AbortController().signal;
      return JSON.parse(JSON.stringify((await invoke(method, params, { signal, wallet: undefined })) ?? null));
    },
    [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
  };
}
