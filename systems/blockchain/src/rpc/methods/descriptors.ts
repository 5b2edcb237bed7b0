/** JSON-RPC methods for output descriptors. */
import { addressOfScript } from "../../address/address.ts";
import { checksumOf, type Descriptor } from "../../descriptors/descriptor.ts";
import type { Expansion } from "../../descriptors/scripts.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { LazyCollection } from "../lazy.ts";
import { optional, param } from "../method.ts";
import { expansionAt, readDescriptors, readRange } from "../scan-objects.ts";

const CATEGORY = "Util";

function info({ chain }: RpcContext, text: string): object {
  const paths = readDescriptors(text, chain.network);
  const [descriptor] = paths;
  return {
    descriptor: descriptor.text(),
    ...(paths.length > 1 && { multipath_expansion: paths.map((path) => path.text()) }),
    checksum: checksumOf(text),
    isrange: descriptor.isRange,
    issolvable: descriptor.isSolvable,
    hasprivatekeys: descriptor.hasPrivateKeys,
  };
}

function derive({ chain }: RpcContext, text: string, range: unknown): LazyCollection | readonly LazyCollection[] {
  const [first, last] = range === undefined ? [0, 0] : readRange(range);
  const paths = readDescriptors(text, chain.network, { requireChecksum: true });
  const [descriptor] = paths;
  if (!descriptor.isRange && range !== undefined)
    throw new RpcError("invalidParameter", "Range should not be specified for an un-ranged descriptor");
  if (descriptor.isRange && range === undefined)
    throw new RpcError("invalidParameter", "Range must be specified for a ranged descriptor");
  const addresses = (path: Descriptor): LazyCollection =>
    new LazyCollection(function* () {
      for (let index = first; index <= last; index++)
        yield* addressesOf(expansionAt({ text, descriptor: path }, index), chain.network);
    });
  return paths.length > 1 ? paths.map(addresses) : addresses(descriptor);
}

function addressesOf({ scripts }: Expansion, network: RpcContext["chain"]["network"]): readonly string[] {
  const addresses = scripts.flatMap((script) => addressOfScript(script, network) ?? []);
  // One of the scripts of combo() pays to a bare key, which has no address.
  if (addresses.length === 0 || addresses.length < scripts.length - 1)
    throw new RpcError("invalidAddressOrKey", "Descriptor does not have a corresponding address");
  return addresses;
}

const descriptor = param.string("the descriptor");

export const descriptorUtilMethods: readonly RpcMethod[] = [
  rpc("getdescriptorinfo", CATEGORY, "checksum and properties of a descriptor", { descriptor }, (context, values) =>
    info(context, values.descriptor),
  ),
  rpc(
    "deriveaddresses",
    CATEGORY,
    "derives addresses from a descriptor",
    { descriptor, range: optional(param.json("last index, or first and last, if the descriptor has a range")) },
    (context, values) => derive(context, values.descriptor, values.range),
  ),
];
