#!/bin/sh
# public-testnet.sh: creates the genesis, the settings and the keys of a new chain with five validators in
# systems/mezo/.public-testnet. It never overwrites existing files there. From them it writes k8s/mezo-node-config.yaml
# and k8s/mezo-genesis-config.yaml each time.
set -eu

system=$(cd "$(dirname "$0")/.." && pwd)
folder=$system/.public-testnet
node "$system/../../scripts/prepare.mjs" --only mezo
[ -d "$folder" ] ||
  node "$system/bin/mezod.js" testnet init-files --v 5 --chain-id mezo_31611-1 --node-dir-prefix mezo-node- --output-dir "$folder"
node "$system/bin/mezod.js" testnet config-maps "$folder" --output-dir "$system/k8s"
