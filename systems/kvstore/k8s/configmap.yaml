apiVersion: v1
kind: ConfigMap
metadata:
  name: kvstore-config
  namespace: kvstore
  labels:
    app: kvstore
data:
  # The number of the pod that should be primary whenever that loses no write. If you edit it, the primary hands over at
  # once. With shards, it names the same position in each.
  MASTER_ORDINAL: "0"
  # sync: a write is acknowledged when all in-sync replicas have it on disk. async: when the primary has. Read at start.
  REPLICATION_MODE: "sync"
  # If false, only the pod MASTER_ORDINAL serves, without replicas. Read at start.
  REPLICATION_ENABLED: "true"
  # In sync mode, how many members must be in sync, including the primary. With fewer, writes are refused. If it is not
  # set, a new store of three or more members needs 2, so that no write is on one disk only. Read at start.
  # MIN_IN_SYNC: "1"
  # In sync mode, replaces a silent primary after one or two seconds. If false, only when its Lease expires. Read at
  # start.
  FAST_FAILOVER: "true"
  # Duration of the Lease in seconds. A primary that is shut down hands over at once.
  LEASE_TTL_SECONDS: "15"
  # Whether replicas answer reads: never, stale, or bounded (by MAX_STALENESS_MS).
  READ_FROM_REPLICA: "never"
  MAX_STALENESS_MS: "1000"
  # A bound on the data of each shard, such as 2gb; 0 for none. At the bound, noeviction refuses writes, and Redis' other
  # policies, such as allkeys-lru, evict keys. Read at start. CONFIG SET wins over this file, until CONFIG RESET.
  MAXMEMORY: "0"
  MAXMEMORY_POLICY: "noeviction"
  MAXMEMORY_SAMPLES: "5"
  # These have no value here, so that applying this file again never turns off what you have set. Read at start.
  # TLS_REQUIRED: "true"              refuses plain clients; needs the Secret kvstore-tls
  # TLS_AUTH_CLIENTS: "yes"           clients need a certificate of its ca.crt; or "optional"
  # NOTIFY_KEYSPACE_EVENTS: "Ex"      publishes these keyspace events
  # DEFAULT_USER_RULES: "-flushall -flushdb"  denies commands to the user default
  # SENTINEL_MASTER_NAME: "mymaster"  the name by which Sentinel's clients ask for the primary
  # Spreads the keys over shards; clients must then speak Redis Cluster's protocol, for good. The StatefulSet needs
  # SHARDS times MEMBERS_PER_SHARD replicas. `coracle scale kvstore --shards N` sets all three. They are left out here,
  # so that applying this file again does not change them.
  # SHARDS: "2"
  # MEMBERS_PER_SHARD: "3"
  # Gives each shard a StatefulSet, so that its members are spread over nodes and zones. Final once there are shards.
  # STATEFULSET_PER_SHARD: "true"
  # Tells cluster clients the pods' names, which stay when all pods are replaced at once. Read at start.
  # CLUSTER_PREFERRED_ENDPOINT_TYPE: "hostname"
