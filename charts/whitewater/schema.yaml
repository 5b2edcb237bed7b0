config:
  # All of the server's settings, but those that the chart sets.
  settingsExcept:
    [DATA_DIR, HOST, PORT, ETCD_PORT, POD_NAME, POD_IP, NAMESPACE, SERVICE_NAME, SERVICE_PORT_NAME, LABEL_SELECTOR,
     PEERS_FILE, RENDEZVOUS, FIRST_ORDINAL, MEMORY_LIMIT_MIB, MEMBERS_SECRET, MEMBERS_SECRET_FILE, TLS_CERT_FILE,
     TLS_KEY_FILE, TLS_CA_FILE, ROOT_PASSWORD_FILE, START_FROM_BACKUP, STANDBY]
config.ALLOWED_HOSTS: text
config.ALLOWED_ORIGINS: text
secrets.whitewater-members: strings
auth.rootPassword: { type: string, pattern: "^$|\\S", maxLength: 72 }
tls.caFilename: { type: string, minLength: 1 }
httpService: service
membersService: service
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
