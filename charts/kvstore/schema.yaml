config:
  # All of the server's settings, but those that the chart sets, or that don't belong in a ConfigMap.
  settingsExcept:
    [DATA_DIR, HOST, PORT, REPLICATION_PORT, BUS_PORT, INSTALL_PORT, HEALTH_PORT, SENTINEL_PORT, LEASE_NAME, MEMBERS_SECRET,
     SERVICE_NAME, MASTER_ORDINAL_FILE, SHARDS_FILE, MEMBERS_PER_SHARD_FILE, KVSTORE_PASSWORD, KVSTORE_PASSWORDS_FILE,
     KVSTORE_TLS_DIR, SENTINEL_PASSWORD, SENTINEL_PASSWORDS_FILE, START_FROM_BACKUP, STANDBY, EPHEMERAL_DATA,
     EXTERNAL_PORT, EXTERNAL_SENTINEL_PORT]
config.kvstore-config: strings
secrets.kvstore-auth: { propertyNames: { enum: [password, sentinel-password] } }
secrets.kvstore-members: strings
sharding.shards: { type: integer, minimum: 0, maximum: 32 }
sharding.membersPerShard: { type: integer, minimum: 0, maximum: 9 }
sharding.statefulSetPerShard: { type: [boolean, "null"] }
auth.password: { type: string, pattern: "^$|\\S" }
externalAccess.type: { enum: [LoadBalancer, NodePort] }
externalAccess.host: { type: string, pattern: "^([A-Za-z0-9.:-]|[{]pod[}])*$" }
readService: service
sentinelService: service
backup.cronJob.minKeep: { type: integer, minimum: 1 }
backup.cronJob.size: size
backup.cronJob.resources: resources
migration.resources: resources
replicaCount: { type: integer, minimum: 0 }
auth.enabled: { type: boolean }
service: service
persistence.size: size
persistence.initialSize: size
persistentVolumeClaimRetentionPolicy: retentionPolicy
updateStrategy: updateStrategy
startFromBackup.toTime: time
resources: resources
initResources: resources
podAntiAffinityPreset: { enum: [soft, hard, none] }
affinity: { propertyNames: { enum: [nodeAffinity, podAffinity, podAntiAffinity] } }
podDisruptionBudget.maxUnavailable: quantity
podDisruptionBudget.minAvailable: quantity
startupProbe: probe
livenessProbe: probe
readinessProbe: probe
