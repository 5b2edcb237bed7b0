/** Reads the types of addresses, with Bitcoin Core's names. */
import { type AddressType, addressTypes } from "../../wallet/types.ts";
import { RpcError } from "../errors.ts";

export function typeOf(text: string, purpose: "address" | "change" = "address"): AddressType {
  const found = addressTypes.find((type) => type === text);
  if (found) return found;
  throw new RpcError("invalidAddressOrKey", `Unknown ${purpose} type '${text.slice(0, 100)}'`);
}
