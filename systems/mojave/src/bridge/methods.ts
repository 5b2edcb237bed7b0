/** The JSON-RPC method with which users follow a transfer. */
import { invalidParameters, type NodeService, RpcError } from "@coracle/evm";
import { codeOf, messageOf } from "../errors.ts";
import { type BridgeView, findTransfers } from "./transfers.ts";

type Extension = NonNullable<NodeService["extension"]>;

const GET_TRANSFERS = "moj_getTransfers";
/** "Resource unavailable" of EIP-1474. */
const UNAVAILABLE = -32002;

/** Adds the method to others. */
export const withTransfers = (others: Extension, view: BridgeView): Extension => ({
  methods: [...others.methods, GET_TRANSFERS],
  call: async (method, parameters) => {
    if (method !== GET_TRANSFERS) return others.call(method, parameters);
    try {
      return findTransfers(view, parameters[0]);
    } catch (error) {
      if (codeOf(error) === "usage") throw invalidParameters(messageOf(error));
      throw codeOf(error) === "unreachable" ? new RpcError(UNAVAILABLE, messageOf(error)) : error;
    }
  },
});
