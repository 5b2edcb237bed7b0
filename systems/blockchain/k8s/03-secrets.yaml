# This file sets no value, so applying it again changes none. Set values below or with `kubectl patch`, and restart
# the pods. If you have a secret store, leave this file out and create the Secret there.
apiVersion: v1
kind: Secret
metadata:
  name: blockchain-secrets
  namespace: blockchain
  labels:
    app: blockchain
    component: secrets
type: Opaque
stringData:
  # BITCOIN_API_ADMIN_KEY, BITCOIN_API_WALLET_KEY: by default the first webserver adds random ones, which all then use.
  # MINER_ADDRESS: receives mined coins. By default each miner creates an address in its own wallet at its first start.
  # WALLET_PASSPHRASE: encrypts the wallet files, and running nodes open them with it. Without it, only file permissions
  # protect the wallets.
