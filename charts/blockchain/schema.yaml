miner: component
webserver: component
redis: component
initResources: resources
auth.adminKey: { type: string, pattern: "^$|\\S" }
auth.walletKey: { type: string, pattern: "^$|\\S" }
auth.walletPassphrase: { type: string, pattern: "^$|\\S" }
config:
  # All of the node's settings, but those that the chart sets, or that don't belong in a ConfigMap.
  settingsExcept:
    [NODE_IS_MINER, NODE_IS_WEB_SERVER, NODE_CONNECT_NODES, NODE_ADDR, WEB_PORT, HEALTH_PORT, TREE_DIR, WEB_SERVICE_NAME,
     RL_SETTINGS_PATH, WALLET_PASSPHRASE, BITCOIN_API_ADMIN_KEY, BITCOIN_API_WALLET_KEY, REDIS_PASSWORD, RPC_PASSWORD]
config.MINER_NODE_IS_MINER: text
config.MINER_NODE_IS_WEB_SERVER: text
config.MINER_NODE_CONNECT_NODES: text
config.WEBSERVER_NODE_IS_MINER: text
config.WEBSERVER_NODE_IS_WEB_SERVER: text
config.WEBSERVER_NODE_CONNECT_NODES: text
config.blockchain-config: strings
config.rate-limit-settings: strings
secrets.blockchain-secrets: strings
