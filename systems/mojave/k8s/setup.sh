#!/usr/bin/env bash
# Deletes everything that the manifests in this folder have created, including all data. Then applies the sequencers
# again. Refuses if keys in the namespace may hold coins, unless it is given --delete-keys.
set -euo pipefail
cd "$(dirname "$0")"

if [ "${1:-}" != --delete-keys ]; then
  objects=$(kubectl get pvc,secret,configmap -n 1sixtech -o name)
  # Without signers, the sequencers' key holds the coins. bitcoin-rpc shows that they can reach Bitcoin.
  if grep -E '/(signer-key-.*|mojave-signer-keys|mojave-custody|bitcoin-rpc)$' <<<"$objects" >&2; then
    echo "Nothing was deleted: these objects show that keys in the namespace 1sixtech may hold coins." >&2
    echo "To save the keys and then delete everything: coracle down mojave --delete-data" >&2
    echo "To delete the keys and all data for good, run this again with --delete-keys." >&2
    exit 1
  fi
fi

kubectl delete -f . --ignore-not-found
for name in namespace secret.sequencer rbac.sequencer networkpolicy service.sequencer deploy.sequencer; do
  kubectl apply -f "$name.yaml"
done
