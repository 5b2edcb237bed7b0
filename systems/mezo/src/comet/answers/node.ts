/** The routes of CometBFT's RPC about the node and its chain as a whole, such as `status` and `genesis`. */
import { RawJson } from "@coracle/evm";
import { MezoError } from "../../errors.ts";
import { type Environment, heightFrom, type NodeInfo, RPC_VERSION } from "../environment.ts";
import { base64, publicKeyJson, timeOf, validatorAddress } from "../format/encodings.ts";

const CHUNK_BYTES = 16 << 20;

/** All 0, because this chain uses none of CometBFT's protocols. */
const PROTOCOLS = { p2p: "0", block: "0", app: "0" };

const nodeInfoJson = ({ nodeId, listenAddress, chainId, moniker, hasIndex, rpcAddress }: NodeInfo) => ({
  protocol_version: PROTOCOLS,
  id: nodeId,
  listen_addr: listenAddress,
  network: chainId,
  version: RPC_VERSION,
  channels: "",
  moniker,
  other: { tx_index: hasIndex ? "on" : "off", rpc_address: rpcAddress },
});

export async function status({ nodeInfo, blocks }: Environment) {
  const { height, firstHeight, isCatchingUp, validators } = await blocks.status();
  const [latest, earliest] = await Promise.all([blocks.decided(height), blocks.decided(firstHeight)]);
  const describe = (name: string, decided: typeof latest) => ({
    [`${name}_block_hash`]: decided?.commit.hash.toUpperCase() ?? "",
    [`${name}_app_hash`]: decided?.header.appHash.toUpperCase() ?? "",
    [`${name}_block_height`]: String(decided?.header.height ?? 0),
    [`${name}_block_time`]: timeOf(decided?.header.time ?? 0),
  });
  const { publicKey } = nodeInfo;
  const power = validators.members.find((member) => member.publicKey === publicKey)?.power ?? 0;
  return {
    node_info: nodeInfoJson(nodeInfo),
    sync_info: { ...describe("latest", latest), ...describe("earliest", earliest), catching_up: isCatchingUp },
    validator_info: {
      address: validatorAddress(publicKey),
      pub_key: publicKeyJson(publicKey),
      voting_power: String(power),
    },
  };
}

/** Peers are known only by their ids and, if this node connects to them, their addresses. */
export async function netInfo({ nodeInfo, blocks }: Environment) {
  const { peers } = await blocks.status();
  const dialled = new Map(nodeInfo.peers.map((peer) => [peer.slice(0, peer.indexOf("@")), peer]));
  return {
    listening: true,
    listeners: [`Listener(@${nodeInfo.listenAddress.replace(/^tcp:\/\//, "")})`],
    n_peers: String(peers.length),
    peers: peers.map(({ id }) => {
      const address = dialled.get(id)?.slice(id.length + 1);
      return {
        node_info: { id, network: nodeInfo.chainId, ...(address && { listen_addr: `tcp://${address}` }) },
        is_outbound: address !== undefined,
        ...(address && { remote_ip: address.slice(0, address.lastIndexOf(":")) }),
      };
    }),
  };
}

export async function genesis({ genesis }: Environment): Promise<RawJson> {
  const text = await genesis.text();
  if (text.length > CHUNK_BYTES)
    throw new MezoError("invalid", "genesis response is large, please use the genesis_chunked API instead");
  return new RawJson(`{"genesis":${text}}`);
}

export async function genesisChunked({ genesis }: Environment, { chunk = 0 }: { readonly chunk?: number }) {
  const text = await genesis.text();
  const total = Math.ceil(text.length / CHUNK_BYTES);
  if (chunk < 0 || chunk >= total)
    throw new MezoError("usage", `chunk ${chunk} is out of range: it must be between 0 and ${total - 1}`);
  const data = base64(text.subarray(chunk * CHUNK_BYTES, (chunk + 1) * CHUNK_BYTES));
  return { chunk: String(chunk), total: String(total), data };
}

export async function consensusParams(environment: Environment, { height }: { readonly height?: number }) {
  return {
    block_height: String(await heightFrom(environment, height, 1)),
    consensus_params: await environment.genesis.consensusParams(),
  };
}

export async function abciInfo({ nodeInfo, blocks, chain }: Environment) {
  const { height } = await blocks.status();
  const hash = chain.hashAt(BigInt(height));
  return {
    response: {
      data: "mezod",
      version: nodeInfo.version,
      app_version: "0",
      last_block_height: String(height),
      ...(hash && { last_block_app_hash: base64(hash) }),
    },
  };
}

/** The Cosmos SDK's error code for an unknown request. */
const UNKNOWN = { code: 6, codespace: "sdk" };

/** Answers only the version. Clients read the state over Ethereum's JSON-RPC. */
export async function abciQuery({ nodeInfo, blocks }: Environment, { path = "" }: { readonly path?: string }) {
  const { height } = await blocks.status();
  const common = { info: "", index: "0", key: null, proofOps: null, height: String(height) };
  if (path === "/app/version" || path === "app/version")
    return {
      response: { code: 0, log: "", ...common, value: base64(Buffer.from(nodeInfo.version)), codespace: "" },
    };
  const log = `unknown query ${path.slice(0, 100)}: only /app/version is supported; use Ethereum's JSON-RPC for state`;
  return { response: { ...UNKNOWN, log, ...common, value: null } };
}
