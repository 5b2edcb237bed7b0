/** JSON-RPC methods that long-poll for a block. */
import { hashText } from "../../primitives/hash.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import type { Call } from "../method.ts";
import { optional, param, withDefault } from "../method.ts";

const CATEGORY = "Blockchain";
/** The limit if the caller sets none, so that a forgotten connection does not stay for ever. */
const MAX_WAIT_MS = 24 * 3_600_000;

/** Resolves with the tip once `isReached` returns true, the time is over or the client disconnects. */
export function waitForTip(
  { chain }: RpcContext,
  timeoutMs: number,
  { signal }: Call,
  isReached: () => boolean,
): Promise<object> {
  return new Promise((resolve) => {
    const finish = (): void => {
      clearTimeout(timer);
      unsubscribe();
      signal.removeEventListener("abort", finish);
      resolve({ hash: hashText(chain.tip.hash), height: chain.tip.height });
    };
    const timer = setTimeout(finish, timeoutMs > 0 ? Math.min(timeoutMs, MAX_WAIT_MS) : MAX_WAIT_MS);
    const unsubscribe = chain.onSettled(() => isReached() && finish());
    signal.addEventListener("abort", finish);
    if (isReached() || signal.aborted) finish();
  });
}

const timeout = withDefault(param.integer("milliseconds; 0: no limit", 0), 0);

export const waitMethods: readonly RpcMethod[] = [
  rpc(
    "waitforblockheight",
    CATEGORY,
    "waits until the tip reaches a height",
    { height: param.integer("height", 0), timeout },
    (context, values, call) =>
      waitForTip(context, values.timeout, call, () => context.chain.tip.height >= values.height),
  ),
  rpc(
    "waitforblock",
    CATEGORY,
    "waits until the given block is the tip",
    { blockhash: param.hash("block"), timeout },
    (context, values, call) =>
      waitForTip(context, values.timeout, call, () => context.chain.tip.hash.equals(values.blockhash)),
  ),
  rpc(
    "waitfornewblock",
    CATEGORY,
    "waits until the tip changes",
    { timeout, current_tip: optional(param.hash("the tip that is known")) },
    (context, values, call) => {
      const before = values.current_tip ?? context.chain.tip.hash;
      return waitForTip(context, values.timeout, call, () => !context.chain.tip.hash.equals(before));
    },
  ),
];
