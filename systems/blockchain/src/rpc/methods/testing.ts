/** JSON-RPC methods for tests of the node itself. Bitcoin Core's functional tests call them. */
import { isIP } from "node:net";
import { COMMAND_BYTES } from "../../p2p/wire/frame.ts";
import { bytesFromHex } from "../../primitives/bytes.ts";
import { type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { param, withDefault } from "../method.ts";
import { CONNECTION_KINDS } from "./network.ts";

const CATEGORY = "Hidden";
const KINDS = Object.keys(CONNECTION_KINDS) as (keyof typeof CONNECTION_KINDS)[];

export const testingMethods: readonly RpcMethod[] = [
  rpc(
    "addconnection",
    CATEGORY,
    "opens an outbound connection of a given type (regtest)",
    {
      address: param.string("host:port"),
      connection_type: param.oneOf("purpose", KINDS),
      v2transport: param.boolean("whether the node is said to encrypt"),
    },
    ({ network, setMockTime }, values) => {
      if (setMockTime === undefined)
        throw new RpcError("misc", "addconnection is for regression testing (-regtest mode) only.");
      const at = values.address.lastIndexOf(":");
      const [host, port] = [values.address.slice(0, at), Number(values.address.slice(at + 1))];
      network.openConnection(host, port, CONNECTION_KINDS[values.connection_type], values.v2transport ? "v2" : "v1");
      return { address: values.address, connection_type: values.connection_type };
    },
  ),
  rpc(
    "addpeeraddress",
    CATEGORY,
    "remembers the address of a possible peer",
    {
      address: param.string("IP address"),
      port: param.integer("its port", 0, 65_535, "misc"),
      tried: withDefault(param.boolean("as if a connection to it had succeeded"), false),
    },
    ({ network }, { address, port, tried }) => ({
      success: isIP(address) !== 0 && port > 0 && network.addAddress(address, port, { wasReached: tried }),
    }),
  ),
  rpc(
    "sendmsgtopeer",
    CATEGORY,
    "sends a message to a peer, valid or not",
    {
      peer_id: param.integer("id of getpeerinfo"),
      msg_type: param.string(`at most ${COMMAND_BYTES} characters`),
      msg: param.string("the message without its header, in hexadecimal"),
    },
    ({ network }, { peer_id: peer, msg_type: command, msg }) => {
      if (Buffer.byteLength(command) > COMMAND_BYTES)
        throw new RpcError("invalidParameter", `Error: msg_type too long, max length is ${COMMAND_BYTES}`);
      const payload = bytesFromHex(msg);
      if (!payload) throw new RpcError("invalidParameter", "Error parsing input for msg");
      if (!network.sendTo(peer, command, payload)) throw new RpcError("misc", "Error: Could not send message to peer");
      return {};
    },
  ),
];
