/** Translates the options of `bitcoind` to this node's own settings. */

import { isIP } from "node:net";
import { join, resolve } from "node:path";
import { defined } from "@coracle/base";
import { joinHostPort } from "@coracle/base/address";
import { MAX_TIMER_MS } from "@coracle/base/async";
import { loadConfig } from "@coracle/pod";
import { SOFT_FORKS, type SoftForkHeights } from "../consensus/soft-forks.ts";
import { BlockchainError } from "../errors.ts";
import type { MempoolPolicy } from "../mempool/types.ts";
import { type NodeSettings, SETTINGS } from "../node/settings.ts";
import type { NodeTuning } from "../node/tuning.ts";
import { NETWORK_DEFAULTS } from "../p2p/options.ts";
import { permissionsOf } from "../p2p/permissions.ts";
import type { Options } from "./read-options.ts";
import { walletDefaultsOf } from "./wallet-defaults.ts";

/** Where Bitcoin Core and this node keep things in the data folder. */
const NETWORK_FOLDER = "regtest";
const P2P_PORT = 18_444;
const RPC_PORT = 18_443;
/** How many connections Bitcoin Core keeps for peers that it dials. */
const OUTBOUND_CONNECTIONS = 11;

export const nodeFolder = ({ datadir }: Options): string => join(datadir ?? ".", NETWORK_FOLDER);

/** The settings that `blockchain node` would get for the same configuration. */
export function settingsOf(options: Options): NodeSettings {
  const [host, port] = listenAddress(options);
  const peers = [...(options.connect ?? []), ...(options.addnode ?? [])].filter((address) => address !== "0");
  const flags: Readonly<Record<string, string | number | undefined>> = {
    network: "regtest",
    "tree-dir": options.datadir,
    "blocks-tree": NETWORK_FOLDER,
    "wallet-file": join(nodeFolder(options), "wallets", "wallets.dat"),
    "node-addr": joinHostPort(host, port),
    "node-connect-nodes": peers.map((address) => withPort(address, P2P_PORT)).join(",") || undefined,
    "rpc-host": options.rpcallowip && options.rpcbind?.[0] ? hostOf(options.rpcbind[0]) : undefined,
    "rpc-port": portOf(options.rpcbind?.[0]) ?? options.rpcport ?? RPC_PORT,
    "rpc-user": options.rpcuser,
    "max-inbound-peers": options.maxconnections && Math.max(0, options.maxconnections - OUTBOUND_CONNECTIONS),
    "ban-seconds": options.bantime,
    "verification-threads": options.par && options.par > 0 ? options.par : undefined,
    v2transport: flagText(options.v2transport),
    rest: flagText(options.rest),
    "ignore-damage": flagText(options.ignoredamage),
    prune: options.prune,
    peerblockfilters: flagText(options.peerblockfilters),
    blockfilterindex: filterIndex(options.blockfilterindex),
    ...notifications(options),
  };
  const argv = Object.entries(flags).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}=${value}`]));
  const settings = loadConfig(SETTINGS, { argv, env: {} });
  return { ...settings, rpcPassword: options.rpcpassword };
}

/** Bitcoin Core takes the name of a filter, or a number that means yes or no. */
function filterIndex(value: string | undefined): string | undefined {
  if (value === undefined || ["0", "1", "basic"].includes(value)) return value;
  if (value === "") return "1";
  throw new BlockchainError("config", `Unknown -blockfilterindex value ${value}.`);
}

const flagText = (value: boolean | undefined): string | undefined => (value === undefined ? undefined : String(value));

/** The ZeroMQ options have the same names in both programs. */
const notifications = (options: Options): Readonly<Record<string, string>> =>
  Object.fromEntries(
    Object.entries(options)
      .filter(([name, value]) => name.startsWith("zmqpub") && value !== undefined)
      .map(([name, value]) => [name, String(value)]),
  );

/** The "tuning": settings that have no flag in `blockchain node`, so that only `bitcoind` can change them. */
export function tuningOf(options: Options): NodeTuning {
  if (options.peertimeout !== undefined && options.peertimeout <= 0)
    throw new BlockchainError("config", "peertimeout must be a positive integer.");
  const { datadir = ".", uacomment = [] } = options;
  return {
    // In its own data folder, Bitcoin Core's tools expect no other folders than these.
    chainFolder: "blocks",
    banFile: "banlist.json",
    cookiePath: resolve(datadir, NETWORK_FOLDER, options.rpccookiefile ?? ".cookie"),
    rpcUsers: (options.rpcauth ?? []).filter((entry) => entry !== ""),
    rpcIdleMs: options.rpcservertimeout && Math.min(options.rpcservertimeout * 1000, MAX_TIMER_MS),
    rpcClients: options.rpcallowip,
    // The transaction index always exists. This only decides whether `getindexinfo` lists it.
    listsTransactionIndex: options.txindex ?? false,
    hasWallets: !options.disablewallet,
    loadedWallets: options.wallet,
    sendsPayments: options.walletbroadcast ?? true,
    walletDefaults: walletDefaultsOf(options),
    savesMempool: options.persistmempool ?? true,
    mockTimeSeconds: options.mocktime,
    ...(options.testactivationheight && { softForks: softForkHeights(options.testactivationheight) }),
    policy: policyOf(options),
    blockMinFeeRate: options.blockmintxfee,
    peers: {
      // As in Bitcoin Core, -connect turns listening off, unless -bind or -whitebind is given.
      listens: options.listen ?? (addressesOf(options).length > 0 || options.connect === undefined),
      isActive: options.networkactive ?? true,
      userAgent: userAgent(uacomment),
      ...(options.minimumchainwork !== undefined && { minimumWork: options.minimumchainwork }),
      takesTransactions: !options.blocksonly,
      // Bitcoin Core advertises its address only with -externalip.
      externalHost: options.externalip?.[0],
      timing: {
        handshakeMs: (options.peertimeout ?? 60) * 1000,
        pingEveryMs: 120_000,
        pingAnswerMs: 1_200_000,
        // When to announce the mempool to a new peer. Bitcoin Core waits about as long before it rebroadcasts.
        mempoolAnnounceDelayMs: 600_000,
        headers: { answerMs: 1_200_000, refreshMs: 30_000 },
      },
      dialsGossipedPeers: options.connect === undefined,
      permissions: permissionsOf(options.whitelist ?? [], {
        relays: options.whitelistrelay,
        forcesRelay: options.whitelistforcerelay,
        ofInbound: options.whitebind,
      }),
    },
  };
}

/** From `name@height`. */
function softForkHeights(entries: readonly string[]): SoftForkHeights {
  const heights = entries.map((entry) => {
    const [, name, height] = /^(\w+)@(\d{1,9})$/.exec(entry) ?? [];
    const fork = SOFT_FORKS.find((each) => each === name);
    if (fork === undefined)
      throw new BlockchainError("config", `Invalid format or name (${entry}) for -testactivationheight=name@height.`);
    return [fork, Number(height)] as const;
  });
  return Object.fromEntries(heights);
}

/** As in Bitcoin Core, the mempool must hold at least 40 times the descendant size limit. */
const MIN_POOL_FACTOR = 40;
const DEFAULT_DESCENDANT_KB = 101;

function poolBytes({ maxmempool, limitdescendantsize = DEFAULT_DESCENDANT_KB }: Options): number | undefined {
  const min = Math.ceil((limitdescendantsize * MIN_POOL_FACTOR) / 1000);
  if (maxmempool === undefined || maxmempool >= min) return maxmempool && maxmempool * 1_000_000;
  throw new BlockchainError("config", `-maxmempool must be at least ${min} MB`);
}

function policyOf(options: Options): Partial<MempoolPolicy> {
  const kilo = (value: number | undefined): number | undefined => value && value * 1000;
  return defined({
    requireStandard: options.acceptnonstdtxn === undefined ? undefined : !options.acceptnonstdtxn,
    minRelayFeeRate: options.minrelaytxfee,
    incrementalFeeRate: options.incrementalrelayfee,
    dustFeeRate: options.dustrelayfee,
    maxDataBytes: options.datacarrier === false ? 0 : options.datacarriersize,
    allowsBareMultisig: options.permitbaremultisig,
    bytesPerSigop: options.bytespersigop,
    maxAncestors: options.limitancestorcount,
    maxAncestorVbytes: kilo(options.limitancestorsize),
    maxDescendants: options.limitdescendantcount,
    maxDescendantVbytes: kilo(options.limitdescendantsize),
    maxSizeBytes: poolBytes(options),
    maxOrphans: options.maxorphantx,
    expirySeconds: options.mempoolexpiry && options.mempoolexpiry * 3600,
    replacement: options.mempoolfullrbf ? "all" : undefined,
  });
}

/** The addresses of -bind and -whitebind. Throws if there are some despite -listen=0. */
function addressesOf({ bind = [], whitebind = [], listen }: Options): readonly string[] {
  const whitebindAddresses = whitebind.map((entry) => entry.slice(entry.indexOf("@") + 1));
  const unresolved = whitebindAddresses.find((address) => !isIP(hostOf(address)));
  if (unresolved !== undefined)
    throw new BlockchainError("config", `Cannot resolve -whitebind address: '${unresolved}'`);
  if (listen === false && bind.length + whitebind.length > 0)
    throw new BlockchainError("config", "Cannot set -bind or -whitebind together with -listen=0");
  return [...bind.filter((each) => !each.endsWith("=onion")), ...whitebindAddresses];
}

function listenAddress(options: Options): readonly [string, number] {
  const { port = P2P_PORT } = options;
  const addresses = addressesOf(options);
  if (addresses.length > 1) throw new BlockchainError("config", "-bind: this node listens on one address");
  const [address] = addresses;
  return address === undefined ? ["0.0.0.0", port] : [hostOf(address), portOf(address) ?? port];
}

const ADDRESS = /^(?:\[([^\]]+)\]|([^:]+|.*:.*:.*?))(?::(\d{1,5}))?$/;
const hostOf = (address: string): string => {
  const [, bracketed, plain] = ADDRESS.exec(address) ?? [];
  return bracketed ?? plain ?? address;
};
const portOf = (address: string | undefined): number | undefined => {
  const port = ADDRESS.exec(address ?? "")?.[3];
  return port === undefined ? undefined : Number(port);
};
const withPort = (address: string, port: number): string =>
  portOf(address) === undefined ? `${address}:${port}` : address;

const MAX_AGENT_CHARACTERS = 256;
/** BIP 14: comments are in brackets after the version. */
function userAgent(comments: readonly string[]): string {
  const { userAgent: plain } = NETWORK_DEFAULTS;
  const unsafe = comments.find((comment) => !/^[A-Za-z0-9 .,;\-_?@]*$/.test(comment));
  if (unsafe !== undefined)
    throw new BlockchainError("config", `User Agent comment (${unsafe}) contains unsafe characters.`);
  const agent = comments.length > 0 ? `${plain.slice(0, -1)}(${comments.join("; ")})/` : plain;
  if (agent.length > MAX_AGENT_CHARACTERS)
    throw new BlockchainError(
      "config",
      `Total length of network version string (${agent.length}) exceeds maximum length (${MAX_AGENT_CHARACTERS}). Reduce the number or size of uacomments.`,
    );
  return agent;
}
