/** What JSON-RPC answers while the node lacks data: enough for an operator to watch it catch up, and to help it. */
import { RpcError } from "../rpc/errors.ts";
import type { Invoke } from "../rpc/method.ts";
import type { Rest } from "../rpc/rest/rest.ts";
import type { ClientGate } from "./options.ts";

const OPERATOR_METHODS = new Set([
  "addnode",
  "getblockchaininfo",
  "getblockhash",
  "getchainstates",
  "getconnectioncount",
  "getmininginfo",
  "getpeerinfo",
  "loadtxoutset",
  "stop",
]);

const refusalOf = (reason: string): string => `This node serves nobody yet: ${reason}.`;

export const gatedInvoke =
  (invoke: Invoke, gate: ClientGate | undefined): Invoke =>
  async (name, params, call) => {
    const reason = OPERATOR_METHODS.has(name) ? undefined : gate?.whyClosed();
    if (reason !== undefined) throw new RpcError("inWarmup", refusalOf(reason));
    return invoke(name, params, call);
  };

export const gatedRest =
  (rest: Rest, gate: ClientGate | undefined): Rest =>
  async (...request) => {
    const reason = gate?.whyClosed();
    return reason === undefined
      ? rest(...request)
      : { status: 503, type: "text/plain", body: `${refusalOf(reason)}\r\n` };
  };
