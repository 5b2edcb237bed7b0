/** The settings of `whitewater server`. A flag such as `--data-dir` overrides its variable, such as `DATA_DIR`. */
import { type ConfigOf, clusterDomain, setting, TRUSTED_NETWORKS_SETTING } from "@coracle/pod";
import { MAX_COST } from "../auth/passwords.ts";

/**
 * @limit whitewater: the quota for keys and values, including uncompacted revisions (`QUOTA_MIB`). The manifests and
 * chart set a lower quota | the alarm NOSPACE is raised. All members refuse puts and new leases with `database space
 * exceeded`, until you free space and disarm the alarm
 */
const DEFAULT_QUOTA_MIB = 2048;
/**
 * @limit whitewater: a request, including its values (`MAX_REQUEST_KIB`) | the client gets `request is too large`, or
 * status 413 on the HTTP port
 */
const DEFAULT_REQUEST_BYTES = 1536 * 1024;
/**
 * @limit whitewater: requests in progress on a member's HTTP port, including watches (`MAX_REQUESTS`) | further
 * requests get status 429
 */
const DEFAULT_HTTP_REQUESTS = 1000;
/**
 * @limit whitewater: minimum free space on a member's disk (`DISK_RESERVE_MIB`) | the member refuses writes and does
 * not lead
 */
const DEFAULT_RESERVE_MIB = 64;

export const SETTINGS = {
  dataDir: setting.string({ help: "folder for the log and the data", default: "./data" }),
  host: setting.string({
    help: "address to listen on (default: every address in Kubernetes, else POD_IP or 127.0.0.1)",
  }),
  port: setting.integer({ help: "port for HTTP and for the other members", default: 8090, min: 0, max: 65_535 }),
  etcdPort: setting.integer({ help: "port for etcd's clients (gRPC)", default: 2379, min: 0, max: 65_535 }),
  podName: setting.string({ help: "this pod's name (default: the host name)" }),
  podIp: setting.string({ help: "this pod's address" }),
  namespace: setting.string({ help: "this pod's namespace", default: "default" }),
  serviceName: setting.string({ help: "for discovery by DNS: the headless Service" }),
  servicePortName: setting.string({ help: "for discovery by DNS: the name of the Service's port" }),
  labelSelector: setting.string({ help: "for discovery by the Kubernetes API: the label selector of the pods" }),
  peersFile: setting.string({ help: 'discovery by a file: {"peers":["host:port"]}' }),
  clusterDomain: setting.string({
    help: "the cluster's DNS domain; a pod finds it in /etc/resolv.conf",
    default: clusterDomain(),
  }),
  trustedNetworks: TRUSTED_NETWORKS_SETTING,
  advertise: setting.string({
    help: "host:port at which other members reach this pod (default: its stable DNS name, or POD_IP)",
  }),
  rendezvous: setting.string({
    help: "host:port of a Service that leads to any member, ready or not; members find each other there even without DNS",
  }),
  initialClusterSize: setting.integer({
    help: "how many pods form the new cluster, beginning with the lowest ordinal; must be the same on each",
    default: 3,
    min: 1,
    max: 7,
  }),
  firstOrdinal: setting.integer({
    help: "spec.ordinals.start of the StatefulSet, for pods that can't read it from the API",
    default: 0,
    min: 0,
    max: 1_000_000_000,
  }),
  maxVoters: setting.integer({
    help: "pods with this ordinal or a higher one never vote; they hold the data, but no majority needs them",
    default: 5,
    min: 1,
    max: 9,
  }),
  removeAfter: setting.durationMs({
    help: "remove the members with the highest ordinals once discovery has not found them for this long; at once if the Kubernetes API says that they were scaled away",
    default: 60_000,
  }),
  electionMs: setting.integer({
    help: "elect another leader after this many milliseconds without a sign of the present one",
    default: 400,
    min: 100,
    max: 60_000,
  }),
  heartbeatMs: setting.integer({
    help: "milliseconds between the leader's heartbeats",
    default: 100,
    min: 10,
    max: 10_000,
  }),
  startWait: setting.durationMs({
    help: "after a start, how long to wait for silent voters before electing a leader without them; raise it to restore volume snapshots",
    default: 4000,
  }),
  startFromBackup: setting.boolean({
    help: "a new store serves no data until the backup agent has loaded its START_FROM_URL; others ignore this",
  }),
  standby: setting.boolean({
    help: "a new store keeps a copy of the backup agent's STANDBY_URL, and is ready, but serves no data until it is promoted; others ignore this",
  }),
  ignoreDamage: setting.boolean({
    help: "serve what is readable of damaged files, if no intact copy is left; acknowledged writes may be lost",
    default: false,
  }),
  skipEntries: setting.string({
    help: "log entries that stop every member, as their errors name them, such as 17-0badf00d,19-5ca1ab1e; must be the same on each member",
  }),
  readyLagEntries: setting.integer({
    help: "a member that lacks more committed entries than this is not ready",
    default: 10_000,
    min: 1,
    max: 10_000_000,
  }),
  maxConnections: setting.integer({
    help: "maximum number of connections on the HTTP port",
    default: 2000,
    min: 10,
    max: 100_000,
  }),
  maxRequests: setting.integer({
    help: "maximum number of concurrent HTTP requests, including watches",
    default: DEFAULT_HTTP_REQUESTS,
    min: 1,
    max: 100_000,
  }),
  maxRequestKib: setting.integer({
    help: "maximum size of a request",
    default: DEFAULT_REQUEST_BYTES / 1024,
    min: 1,
    max: 15_360,
  }),
  requestTimeout: setting.durationMs({ help: "how long an HTTP request may take", default: 10_000, isTimer: true }),
  quotaMib: setting.integer({
    help: "refuse writes once the store has this size, or earlier if memory runs short; 0 leaves only that limit",
    default: DEFAULT_QUOTA_MIB,
    min: 0,
    max: 65_536,
  }),
  memoryLimitMib: setting.integer({
    help: "memory that this member may use; the limits of store, log and answers follow from it. 0 means the container's limit, or else the machine's memory",
    default: 0,
    min: 0,
    max: 100_000_000,
  }),
  autoCompactionRetention: setting.durationMs({
    help: "remove revisions older than this, such as 1h; 0s removes only those that clients compact",
    default: 0,
  }),
  watchProgressNotifyInterval: setting.durationMs({
    help: "how often idle watches report their revision to clients that ask for it, such as Kubernetes; 0s means every 10 minutes, as in etcd",
    default: 5000,
    isTimer: true,
  }),
  diskReserveMib: setting.integer({
    help: "refuse writes and give up leadership while less disk space is free",
    default: DEFAULT_RESERVE_MIB,
    min: 0,
    max: 1_000_000,
  }),
  membersSecretFile: setting.string({
    help: "file with the secret by which members recognize each other; may have several, one a line, and may be created later",
  }),
  membersSecret: setting.string({
    help: "Kubernetes Secret with that secret; the first member fills in its empty key `secret`",
  }),
  witness: setting.string({
    help: "ConfigMap that records how far the store has come, so that lost disks are noticed; not for pods without volumes",
  }),
  membersProof: setting.oneOf({
    help: "whether other members must prove that they know that secret; optional while some have none",
    values: ["required", "optional"],
    default: "required",
  }),
  membersTls: setting.boolean({
    help: "encrypt connections between members even if there are no certificates",
    default: true,
  }),
  certFile: setting.string({
    help: "certificate for the port of etcd's clients (PEM), if it has its own; changes to it, its key and its CA apply at once",
  }),
  keyFile: setting.string({ help: "private key of the certificate for etcd's clients" }),
  trustedCaFile: setting.string({ help: "CA of the certificates that etcd's clients must show" }),
  clientCertAuth: setting.boolean({
    help: "a client without a token is the user that its certificate's common name says",
    default: false,
  }),
  rootPasswordFile: setting.string({
    help: "file with the password of the user root; keeps authentication on, and changes apply at once",
  }),
  authToken: setting.string({
    help: "kind of the tokens that users get for their password: simple, or jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=10m; must be the same on each member",
    default: "simple",
  }),
  authTokenTtl: setting.integer({
    placeholder: "<seconds>",
    help: "seconds after its last use for which a simple token is valid",
    default: 300,
    min: 1,
    max: 31_536_000,
  }),
  bcryptCost: setting.integer({
    help: "cost of hashing passwords; each step doubles the time",
    default: 10,
    min: 4,
    max: MAX_COST,
  }),
  tlsCertFile: setting.string({
    help: "this member's certificate (PEM); with its key and CA, all ports speak TLS, and members check each other's certificates",
  }),
  tlsKeyFile: setting.string({ help: "private key of this member's certificate" }),
  tlsCaFile: setting.string({ help: "CA of the members' certificates; whoever has one counts as a member" }),
  tlsAllowedCn: setting.string({
    help: "accept only members whose certificate has one of these common names, such as a,b (etcd's --peer-cert-allowed-cn)",
  }),
  tlsAllowedHostname: setting.string({
    help: "accept only members whose certificate has one of these host names (etcd's --peer-cert-allowed-hostname)",
  }),
} as const;

export type ServerSettings = ConfigOf<typeof SETTINGS>;

export const mibToBytes = (mib: number): number => mib * 1024 * 1024;
