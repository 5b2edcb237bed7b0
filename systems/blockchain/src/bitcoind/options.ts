/**
 * The options of Bitcoin Core 27's `bitcoind`: which this node follows, which have no effect here, and which it
 * refuses. Bitcoin Core's own help explains them.
 */

/** How an option's text is read. */
export type Kind = "flag" | "integer" | "amount" | "amountOrOff" | "text" | "list" | "hex";

/** The options that this node follows. `settings.ts` translates them. */
export const OPTIONS = {
  // The folder and the network.
  datadir: "text",
  conf: "text",
  includeconf: "list",
  regtest: "flag",
  chain: "text",
  testactivationheight: "list",
  prune: "integer",
  // Log and process.
  debug: "list",
  debuglogfile: "text",
  printtoconsole: "flag",
  pid: "text",
  daemon: "flag",
  daemonwait: "flag",
  mocktime: "integer",
  par: "integer",
  // Peers.
  port: "integer",
  bind: "list",
  whitebind: "list",
  listen: "flag",
  connect: "list",
  addnode: "list",
  maxconnections: "integer",
  bantime: "integer",
  networkactive: "flag",
  peertimeout: "integer",
  v2transport: "flag",
  externalip: "list",
  uacomment: "list",
  whitelist: "list",
  whitelistrelay: "flag",
  whitelistforcerelay: "flag",
  blocksonly: "flag",
  minimumchainwork: "hex",
  // Old blocks, and filters of blocks.
  txindex: "flag",
  blockfilterindex: "text",
  peerblockfilters: "flag",
  // Notifications.
  blocknotify: "text",
  walletnotify: "text",
  zmqpubhashblock: "list",
  zmqpubhashtx: "list",
  zmqpubrawblock: "list",
  zmqpubrawtx: "list",
  zmqpubsequence: "list",
  zmqpubhashblockhwm: "integer",
  zmqpubhashtxhwm: "integer",
  zmqpubrawblockhwm: "integer",
  zmqpubrawtxhwm: "integer",
  zmqpubsequencehwm: "integer",
  // JSON-RPC.
  rpcbind: "list",
  rpcallowip: "list",
  rpcport: "integer",
  rpcuser: "text",
  rpcpassword: "text",
  rpcauth: "list",
  rpccookiefile: "text",
  rpcservertimeout: "integer",
  rest: "flag",
  // The mempool. Amounts are coins per 1000 virtual bytes.
  acceptnonstdtxn: "flag",
  minrelaytxfee: "amount",
  blockmintxfee: "amount",
  incrementalrelayfee: "amount",
  dustrelayfee: "amount",
  datacarrier: "flag",
  datacarriersize: "integer",
  permitbaremultisig: "flag",
  bytespersigop: "integer",
  limitancestorcount: "integer",
  limitancestorsize: "integer",
  limitdescendantcount: "integer",
  limitdescendantsize: "integer",
  maxmempool: "integer",
  maxorphantx: "integer",
  mempoolexpiry: "integer",
  mempoolfullrbf: "flag",
  persistmempool: "flag",
  /** Not one of Bitcoin Core: the setting IGNORE_DAMAGE. */
  ignoredamage: "flag",
  // Wallets.
  disablewallet: "flag",
  wallet: "list",
  addresstype: "text",
  changetype: "text",
  walletrbf: "flag",
  walletbroadcast: "flag",
  keypool: "integer",
  paytxfee: "amount",
  fallbackfee: "amount",
  mintxfee: "amount",
  maxtxfee: "amount",
  maxapsfee: "amountOrOff",
  txconfirmtarget: "integer",
  spendzeroconfchange: "flag",
  walletrejectlongchains: "flag",
  avoidpartialspends: "flag",
} as const satisfies Readonly<Record<string, Kind>>;

export type OptionName = keyof typeof OPTIONS;

/**
 * Options that change nothing here, by reason. The log says so once. They are about parts that this node does not have
 * or does not need, or about speed.
 */
const WITHOUT_EFFECT: Readonly<Record<string, string>> = {
  "its log has one form":
    "debugexclude loglevel loglevelalways logips logsourcelocations logthreadnames logtimemicros logtimestamps shrinkdebugfile",
  "it finds peers only by the addresses that it is given":
    "asmap discover dns dnsseed fixedseeds listenonion natpmp upnp i2pacceptincoming",
  "its blocks, coins and indexes are in one database, so none can be out of step": "reindex reindex-chainstate",
  "it manages its memory, threads and database itself":
    "dbbatchsize dbcache dblogsize flushwallet maxreceivebuffer maxsendbuffer maxsigcachesize privdb rpcthreads rpcworkqueue unsafesqlitesync printpriority",
  "it checks all that it stores anyway":
    "assumevalid checkaddrman checkblockindex checkblocks checklevel checkmempool checkpoints rpcdoccheck",
  "it always serves JSON-RPC": "server",
  "it fills blocks with all that pays": "blockmaxweight",
  "its wallets decide this by themselves": "discardfee consolidatefeerate",
  "it keeps compatibility of another kind": "allowignoredconf deprecatedrpc acceptstalefeeestimates addrmantest",
};

/** From the name of an option without effect to the reason. */
export const NO_EFFECT_REASONS: ReadonlyMap<string, string> = new Map(
  Object.entries(WITHOUT_EFFECT).flatMap(([reason, names]) => names.split(" ").map((name) => [name, reason] as const)),
);

/** In a configuration file, these apply to a test network only in its section. */
export const NETWORK_OPTIONS: ReadonlySet<string> = new Set([
  "addnode",
  "bind",
  "connect",
  "port",
  "rpcbind",
  "rpcport",
  "wallet",
]);

export const isOption = (name: string): name is OptionName => Object.hasOwn(OPTIONS, name);
