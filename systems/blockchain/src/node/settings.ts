/**
 * All settings of a node. A flag such as `--node-addr` has priority over the environment variable `NODE_ADDR`. The
 * names in the second group are those of earlier blockchain deployments, whose manifests and compose files work here
 * unchanged.
 */
import { type ConfigOf, setting } from "@coracle/pod";
import { ZMQ_SETTINGS } from "../zmq/settings.ts";

const port = (help: string, value: number) => setting.integer({ help, default: value, min: 0, max: 65_535 });

/** Bitcoin Core also takes the name of the only kind of filter. */
const filterIndex = setting.boolean({
  help: "keep a filter of each block for getblockfilter, scanblocks and light clients (BIP 158); basic means true",
  default: false,
});

export const SETTINGS = {
  network: setting.oneOf({
    help: "the network's rules and first block: devnet (a block every 10 s) or regtest (exactly Bitcoin's)",
    values: ["devnet", "regtest"],
    default: "devnet",
    env: "BLOCKCHAIN_NETWORK",
  }),

  nodeIsMiner: setting.boolean({ help: "mine blocks", default: false }),
  nodeIsWebServer: setting.boolean({ help: "serve REST and the web pages", default: false }),
  nodeConnectNodes: setting.string({
    help: "nodes to connect to: host:port, separated by commas or blanks; local means none",
    default: "local",
  }),
  nodeMiningAddress: setting.string({
    help: "address that receives mined coins (default: one of the node's own wallet)",
  }),
  minerAddress: setting.string({ help: "the mining address, under the name used in the Secret" }),
  walletAddressPool: setting.string({
    help: "addresses, separated by commas, of which INSTANCE_NUMBER selects the mining address",
  }),
  walletFile: setting.string({ help: "the wallet's file", default: "wallets/wallets.dat" }),
  walletPassphrase: setting.secret({ help: "passphrase of the wallet; running nodes use it to open the wallet" }),
  treeDir: setting.string({ help: "folder for the chain's databases", default: "data" }),
  blocksTree: setting.string({ help: "name of this node's database in that folder", default: "blocks" }),
  prune: setting.integer({
    help: "0 keeps all blocks; 1 removes old ones only when pruneblockchain is called; from 550, keeps the newest in this many MiB",
    default: 0,
    min: 0,
    max: 1_000_000_000,
  }),
  snapshot: setting.string({ help: "file with a UTXO snapshot, from which a new node starts" }),
  snapshotHash: setting.string({
    help: "txoutset_hash of the snapshot to trust; a new node accepts no blocks until it has loaded the snapshot",
  }),
  nodeAddr: setting.string({ help: "address and port on which peers can connect", default: "0.0.0.0:2001" }),
  centralNode: setting.string({ help: "an additional node to connect to; it has no special role" }),
  instanceNumber: setting.integer({ help: "this node's number among those of its kind", min: 0, max: 1_000_000 }),
  sequentialStartup: setting.string({ help: "has no effect, because nodes may start in any order" }),
  bitcoinApiAdminKey: setting.secret({ help: "key for /api/admin (default: a random one, saved beside the wallets)" }),
  bitcoinApiWalletKey: setting.secret({
    help: "key for /api/wallet (default: a random one, saved beside the wallets)",
  }),
  rlSettingsPath: setting.string({ help: "file with the rate limits", default: "./Settings.toml" }),
  debug: setting.string({ help: "has no effect; set LOG_LEVEL=debug to log more" }),

  webHost: setting.string({
    help: "address of the web pages (default: 0.0.0.0 in Kubernetes; elsewhere 127.0.0.1, which only this machine can reach)",
  }),
  webPort: port("port to serve the web on", 8080),
  allowedHosts: setting.list({
    help: "public names under which browsers may reach this node, separated by commas (default: all in Kubernetes, elsewhere none)",
  }),
  allowedOrigins: setting.list({ help: "other sites whose pages may use this node, such as https://shop.example.com" }),
  webServiceName: setting.string({
    help: "headless Service of the webservers that share one address; the first of them keeps the wallets for all",
  }),
  trustedProxyHops: setting.integer({
    help: "number of proxies in front of the node whose X-Forwarded-For can be trusted",
    default: 0,
    min: 0,
    max: 16,
  }),
  openSpending: setting.boolean({
    help: "let /api/v1 spend and mine without a key; set it only where nobody else can reach the node",
    default: false,
  }),
  redisPassword: setting.secret({ help: "password of the Redis that counts requests for all webservers" }),
  healthPort: port("port for probes and metrics", 9090),
  witness: setting.string({
    help: "ConfigMap that records the chain's height and the wallets, so that lost disks are noticed; not for pods without volumes",
  }),
  rpcHost: setting.string({ help: "address of JSON-RPC", default: "127.0.0.1" }),
  rpcPort: port("port of JSON-RPC; 0 chooses a free one", 18_443),
  rpcUser: setting.string({ help: "a user for JSON-RPC, in addition to the one in the cookie file" }),
  rpcPassword: setting.secret({ help: "password of the JSON-RPC user" }),
  rest: setting.boolean({
    help: "let everybody who reaches the port of JSON-RPC read the chain without a password, which electrs needs",
    default: false,
  }),
  ignoreDamage: setting.boolean({
    help: "serve what is readable of a damaged chain, instead of waiting for a peer with an intact one; never applies to wallets",
    default: false,
  }),
  miningThreads: setting.integer({ help: "number of mining threads", default: 1, min: 0, max: 256 }),
  miningCpuPercent: setting.integer({
    help: "how much of a core each mining thread uses, in percent",
    default: 25,
    min: 1,
    max: 100,
  }),
  miningWhen: setting.oneOf({
    help: 'when to mine: always, when transactions are waiting, at an interval, or only on demand; "default" is always, but on demand on regtest',
    values: ["default", "always", "transactions", "interval", "demand"],
    default: "default",
  }),
  miningIntervalSeconds: setting.integer({
    help: "for MINING_WHEN=interval, the seconds between blocks; the first 101 blocks are mined at once, so that there are coins to spend",
    default: 10,
    min: 1,
    max: 86_400,
  }),
  miningIdleSeconds: setting.integer({
    help: "for MINING_WHEN=interval, the seconds between blocks once no transaction has come for 48 intervals (default: the same)",
    min: 1,
    max: 86_400,
  }),
  verificationThreads: setting.integer({
    help: "number of threads that check signatures; 0 means one less than the number of cores",
    default: 0,
    min: 0,
    max: 256,
  }),
  v2transport: setting.boolean({
    help: "encrypt connections with peers that support it (BIP 324)",
    default: true,
  }),
  blockfilterindex: {
    ...filterIndex,
    parse: (text: string): boolean => text.toLowerCase() === "basic" || filterIndex.parse(text),
  },
  peerblockfilters: setting.boolean({
    help: "serve block filters to light clients (BIP 157)",
    default: false,
  }),
  maxInboundPeers: setting.integer({
    help: "maximum number of peers that may connect to this node",
    default: 117,
    min: 0,
    max: 10_000,
  }),
  maxOutboundPeers: setting.integer({ help: "number of peers to connect to", default: 10, min: 0, max: 1000 }),
  banSeconds: setting.integer({
    help: "how long to avoid the address of a peer that misbehaved",
    default: 86_400,
    min: 1,
    max: 31_536_000,
  }),
  ...ZMQ_SETTINGS,
} as const;

export type NodeSettings = ConfigOf<typeof SETTINGS>;
