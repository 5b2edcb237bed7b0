/** JSON-RPC methods for keys that the caller names, without a wallet: signed messages and multisig addresses. */
import { formatAddress } from "../../address/address.ts";
import type { AddressPrefixes } from "../../address/prefixes.ts";
import { type Destination, destinationOf, scriptOf, witnessScript } from "../../address/scripts.ts";
import { isSignedBy, signMessage } from "../../address/signed-message.ts";
import { inferDescriptor } from "../../descriptors/infer.ts";
import { KeyStore } from "../../descriptors/key-store.ts";
import { multisigScript } from "../../descriptors/scripts.ts";
import { hash160, sha256 } from "../../primitives/hash.ts";
import { type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { readPrivateKey, readPublicKey } from "../keys.ts";
import { param, withDefault } from "../method.ts";
import { addressScript } from "../values.ts";

const CATEGORY = "Util";
const MAX_KEYS = 20;
const MAX_REDEEM_SCRIPT_BYTES = 520;

function verify(address: string, signature: string, message: string, prefixes: AddressPrefixes): boolean {
  const destination = destinationOf(addressScript(address, prefixes, "Invalid address"));
  if (destination?.kind !== "pubkeyhash") throw new RpcError("type", "Address does not refer to key");
  if (!/^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(signature))
    throw new RpcError("type", "Malformed base64 encoding");
  return isSignedBy(destination.hash, message, Buffer.from(signature, "base64"));
}

type MultisigType = "legacy" | "p2sh-segwit" | "bech32";

function typeNamed(name: string): MultisigType {
  if (name === "legacy" || name === "p2sh-segwit" || name === "bech32") return name;
  const why =
    name === "bech32m"
      ? "createmultisig cannot create bech32m multisig addresses"
      : `Unknown address type '${name.slice(0, 100)}'`;
  throw new RpcError("invalidAddressOrKey", why);
}

function checkCounts(required: number, count: number): void {
  const wrong =
    required < 1
      ? "a multisignature address must require at least one key to redeem"
      : count < required
        ? `not enough keys supplied (got ${count} keys, but need at least ${required} to redeem)`
        : count > MAX_KEYS
          ? `Number of keys involved in the multisignature address creation > ${MAX_KEYS}\nReduce the number`
          : undefined;
  if (wrong !== undefined) throw new RpcError("invalidParameter", wrong);
}

function createMultisig(required: number, texts: readonly string[], typeName: string, prefixes: AddressPrefixes) {
  // Of too many keys only a few are read, since each takes a while.
  const keys = texts.slice(0, MAX_KEYS + 1).map(readPublicKey);
  const requestedType = typeNamed(typeName);
  checkCounts(required, texts.length);
  const script = multisigScript(required, keys);
  // Segwit takes no uncompressed keys.
  const type = keys.some(({ length }) => length !== 33) ? "legacy" : requestedType;
  if (type === "legacy" && script.length > MAX_REDEEM_SCRIPT_BYTES)
    throw new RpcError(
      "invalidParameter",
      `redeemScript exceeds size limit: ${script.length} > ${MAX_REDEEM_SCRIPT_BYTES}`,
    );
  const program = witnessScript(0, sha256(script));
  const known = new KeyStore();
  for (const each of [script, program]) known.addScript(each);
  const hash = hash160(type === "legacy" ? script : program);
  const destination =
    type === "bech32" ? (destinationOf(program) as Destination) : ({ kind: "scripthash", hash } as const);
  return {
    address: formatAddress(destination, prefixes),
    redeemScript: script.toString("hex"),
    descriptor: inferDescriptor(scriptOf(destination), prefixes, known),
    ...(type !== requestedType && {
      warnings: ["Unable to make chosen address type, please ensure no uncompressed public keys are present."],
    }),
  };
}

const message = param.string("the message");

export const keyMethods: readonly RpcMethod[] = [
  rpc(
    "signmessagewithprivkey",
    CATEGORY,
    "signs a message with a key",
    { privkey: param.string("the private key (WIF)"), message },
    ({ chain }, values) =>
      signMessage(values.message, readPrivateKey(values.privkey, chain.network)).toString("base64"),
  ),
  rpc(
    "verifymessage",
    CATEGORY,
    "whether the owner of an address signed a message",
    { address: param.string("P2PKH address"), signature: param.string("the signature in base64"), message },
    ({ chain }, values) => verify(values.address, values.signature, values.message, chain.network),
  ),
  rpc(
    "createmultisig",
    CATEGORY,
    "creates a multisig address",
    {
      nrequired: param.integer("how many of them"),
      keys: param.list("public keys", param.string("in hexadecimal")),
      address_type: withDefault(param.string("legacy, p2sh-segwit or bech32"), "legacy"),
    },
    ({ chain }, values) => createMultisig(values.nrequired, values.keys, values.address_type, chain.network),
  ),
];
