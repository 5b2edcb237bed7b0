/** The JSON-RPC method with which users follow a transfer. */
import type { Transfer } from "@coracle/bridge";
import { invalidParameters, type NodeService, RpcError } from "@coracle/evm";
import { codeOf, messageOf } from "../../errors.ts";
import { type BridgeView, findTransfers } from "./transfers.ts";

type Extension = NonNullable<NodeService["extension"]>;

export const GET_TRANSFERS = "moj_getTransfers";
/** "Resource unavailable" of EIP-1474. */
const UNAVAILABLE = -32002;

/** Throws the errors of JSON-RPC. */
export const getTransfers = (view: BridgeView, id: unknown): readonly Transfer[] =>
  withRpcErrors(() => findTransfers(view, id));

export function withRpcErrors<Answer>(answer: () => Answer): Answer {
  try {
    return answer();
  } catch (error) {
    if (codeOf(error) === "usage") throw invalidParameters(messageOf(error));
    throw codeOf(error) === "unreachable" ? new RpcError(UNAVAILABLE, messageOf(error)) : error;
  }
}

export const withTransfers = (others: Extension, view: BridgeView): Extension => ({
  methods: [...others.methods, GET_TRANSFERS],
  call: async (method, parameters) =>
    method === GET_TRANSFERS ? getTransfers(view, parameters[0]) : others.call(method, parameters),
});
