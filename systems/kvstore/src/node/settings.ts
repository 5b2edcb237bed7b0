/** All settings of `kvstore server`. A flag such as `--data-dir` overrides the environment variable `DATA_DIR`. */
import { type ConfigOf, clusterDomain, setting, TRUSTED_NETWORKS_SETTING } from "@coracle/pod";
import { MAX_SAMPLES, NO_EVICTION, POLICY_NAMES, parseBytes } from "../server/eviction/settings.ts";

const MIB = 1024 * 1024;
/**
 * @limit kvstore: a value or other command argument (`MAX_VALUE_MIB`). One command's arguments may total twice this
 * size | the client gets `Protocol error`, and is disconnected
 */
const DEFAULT_MAX_VALUE_MIB = 15;

const portSetting = (help: string, port: number) => setting.integer({ help, default: port, min: 0, max: 65_535 });

export const SETTINGS = {
  dataDir: setting.string({ help: "folder for the data and the log", default: "./data" }),
  host: setting.string({ help: "address to listen on (default: every address in Kubernetes, else 127.0.0.1)" }),
  port: portSetting("port for clients", 5555),
  replicationPort: portSetting("port for replicas", 5556),
  busPort: portSetting("port for members of other shards; closed without shards", 5557),
  installPort: portSetting("port at which a member without data gets a backup from the agent; closed until then", 5559),
  healthPort: portSetting("port for probes and metrics", 8080),
  replicationMode: setting.oneOf({
    help: "when a write is acknowledged: once all in-sync replicas have it on disk (sync), or once the primary has (async)",
    values: ["async", "sync"],
    default: "sync",
  }),
  replicationEnabled: setting.boolean({
    help: "if false, only the pod MASTER_ORDINAL serves, without replicas",
    default: true,
  }),
  minInSync: setting.integer({
    help: "in sync mode, refuse writes while fewer members are in sync, including the primary; 0 means 2 with three or more members, unless the store is older than 0.2.0, and else 1",
    default: 0,
    min: 0,
    max: 100,
  }),
  failsafe: setting.boolean({
    help: "go on while the Kubernetes API is unavailable, as long as all in-sync replicas agree",
    default: true,
  }),
  fastFailover: setting.boolean({
    help: "in sync mode, replace a silent primary after one or two seconds; if false, when its Lease expires",
    default: true,
  }),
  masterOrdinal: setting.string({ help: "number of the pod that should be primary whenever that loses no write" }),
  masterOrdinalFile: setting.string({ help: "file with that number; changes apply at once" }),
  shardsFile: setting.string({
    help: "file with the number of shards; it may be created and changed while the server runs",
  }),
  membersPerShardFile: setting.string({ help: "file with the number of members of each shard (default 3)" }),
  clusterPreferredEndpointType: setting.oneOf({
    help: "with shards, how members are announced to clients without TLS: by their pods' addresses (ip), or by names that outlast the pods (hostname)",
    values: ["ip", "hostname"],
    default: "ip",
  }),
  leaseName: setting.string({ help: "name of the Lease that decides who is primary", default: "kvstore-leader" }),
  leaseTtlSeconds: setting.integer({ help: "duration of the Lease in seconds", default: 15, min: 1, max: 3600 }),
  readFromReplica: setting.oneOf({
    help: "whether replicas answer reads: never, stale (however old their data is), or bounded (if fresh enough)",
    values: ["never", "stale", "bounded"],
    default: "never",
  }),
  maxStalenessMs: setting.integer({
    help: "for bounded, how old a replica's data may be",
    default: 1000,
    min: 1,
    max: 3_600_000,
  }),
  readyLagMs: setting.integer({
    help: "a replica whose data is older than this is not ready",
    default: 10_000,
    min: 100,
    max: 3_600_000,
  }),
  switchoverDrainSeconds: setting.integer({
    help: "how long a former primary relays its clients after a switchover; the Service has half of it to follow. 0 disconnects them at once",
    default: 10,
    min: 0,
    max: 300,
  }),
  maxClients: setting.integer({
    help: "maximum number of client connections",
    /**
     * @limit kvstore: client connections per member (`MAX_CLIENTS`) | an unauthenticated client is disconnected to make
     * room. If there is none, the new client gets `max number of clients reached`
     */
    default: 10_000,
    min: 1,
    max: 1_000_000,
  }),
  idleTimeoutSeconds: setting.integer({
    help: "close connections that have been silent for this long; 0 means never",
    default: 0,
    min: 0,
    max: 86_400,
  }),
  maxValueMib: setting.integer({ help: "maximum size of a value", default: DEFAULT_MAX_VALUE_MIB, min: 1, max: 60 }),
  maxCommandMib: setting.integer({
    help: "memory that one command may use; 0 means a quarter of the container's memory, and at most 1024",
    default: 0,
    min: 0,
    max: 4096,
  }),
  splitStrings: setting.boolean({
    help: "begin to store long strings in pieces once all members can; release 0.1.0 can't read such data",
    default: true,
  }),
  maxmemory: {
    ...setting.integer({ help: "bound on the data of a shard, in bytes or as 100mb or 2gb; 0 means none", default: 0 }),
    type: "size",
    parse: parseBytes,
  },
  maxmemoryPolicy: setting.oneOf({
    help: "which keys are evicted at maxmemory; with noeviction, writes are refused",
    values: POLICY_NAMES,
    default: NO_EVICTION.maxmemoryPolicy,
  }),
  maxmemorySamples: setting.integer({
    help: "how many keys are looked at for each one that is evicted",
    default: NO_EVICTION.maxmemorySamples,
    min: 1,
    max: MAX_SAMPLES,
  }),
  notifyKeyspaceEvents: setting.string({
    help: "which keyspace events are published, in Redis' letters, such as Ex (default: none)",
  }),
  defaultUserRules: setting.string({
    help: "ACL rules for the commands of the user default, such as -flushall -flushdb (default: it may run all)",
  }),
  diskReserveMib: setting.integer({
    help: "refuse writes while less disk space is free",
    default: 64,
    min: 0,
    max: 1_000_000,
  }),
  startFromBackup: setting.boolean({
    help: "a new store serves no data until the backup agent has loaded its START_FROM_URL; others ignore this",
  }),
  standby: setting.boolean({
    help: "a new store keeps a copy of the backup agent's STANDBY_URL, and serves no data until it is promoted; others ignore this",
  }),
  ephemeralData: setting.boolean({
    help: "for a cache without PVCs or shards: start empty once all members have lost their data, instead of waiting for it",
  }),
  ignoreDamage: setting.boolean({
    help: "serve what is readable of damaged data; only for when no member has an intact copy",
  }),
  skipEntry: setting.string({
    help: "for a server without replication: skip the log entry EPOCH:INDEX, which has stopped it",
  }),
  password: setting.secret({
    help: "password that clients must send with AUTH; may be several, one a line",
    env: "KVSTORE_PASSWORD",
  }),
  passwordsFile: setting.string({
    help: "file with passwords, one a line, instead of KVSTORE_PASSWORD; it may be created and changed while the server runs",
    env: "KVSTORE_PASSWORDS_FILE",
  }),
  passwordRequired: setting.boolean({ help: "while no password is set, refuse clients instead of serving them all" }),
  tlsDir: setting.string({
    help: "folder with tls.crt, tls.key and ca.crt for clients' TLS; it may be filled and changed while the server runs",
    env: "KVSTORE_TLS_DIR",
  }),
  tlsCertFile: setting.string({
    help: "certificate for clients' TLS (PEM), instead of tls.crt; changes apply at once",
  }),
  tlsKeyFile: setting.string({ help: "the certificate's key, instead of tls.key" }),
  tlsCaFile: setting.string({ help: "CAs of the clients' certificates, instead of ca.crt" }),
  tlsRequired: setting.boolean({
    help: "refuse clients without TLS (default: true with TLS_CERT_FILE or TLS_AUTH_CLIENTS=yes, else false)",
  }),
  tlsAuthClients: setting.oneOf({
    help: "whether clients need a certificate of the CA; optional verifies those that show one",
    values: ["no", "optional", "yes"],
    default: "no",
  }),
  sentinelPort: setting.integer({
    help: "port for clients that are set up for Redis Sentinel, usually 26379 (default: none)",
    min: 0,
    max: 65_535,
  }),
  sentinelMasterName: setting.string({ help: "the primary's name for Sentinel clients", default: "mymaster" }),
  sentinelPassword: setting.secret({ help: "password for Sentinel clients; may be several, one a line" }),
  sentinelPasswordsFile: setting.string({
    help: "file with such passwords, instead of SENTINEL_PASSWORD; it may be created and changed while the server runs",
  }),
  externalServices: setting.string({
    help: "label selector of the Services, one for each pod, whose addresses are announced at the external ports (default: those ports are closed)",
  }),
  externalPort: portSetting("port for clients outside the cluster, who always need a password", 5558),
  externalSentinelPort: portSetting("Sentinel's port for those clients", 26380),
  membersSecret: setting.string({
    help: "Kubernetes Secret by which members recognize each other; the first member fills in its empty key `secret` (default: anybody can connect as a member)",
  }),
  membersTls: setting.boolean({ help: "encrypt connections between members", default: true }),
  serviceName: setting.string({
    help: "headless Service that gives members stable names",
    default: "kvstore-headless",
  }),
  clusterDomain: setting.string({
    help: "the cluster's DNS domain; a pod finds it in /etc/resolv.conf",
    default: clusterDomain(),
  }),
  trustedNetworks: TRUSTED_NETWORKS_SETTING,
} as const;

type AllSettings = ConfigOf<typeof SETTINGS>;
type OptionalSetting =
  | "notifyKeyspaceEvents"
  | "defaultUserRules"
  | "ignoreDamage"
  | "skipEntry"
  | "startFromBackup"
  | "standby"
  | "switchoverDrainSeconds"
  | "ephemeralData";

export type ServerSettings = Omit<AllSettings, OptionalSetting> & Partial<Pick<AllSettings, OptionalSetting>>;

export const mibToBytes = (mib: number): number => mib * MIB;
