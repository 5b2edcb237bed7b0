#!/bin/sh
# generate-ethereum-sidecar-config.sh [kubectl's options]: creates the Secret ethereum-sidecar-config with the address
# of the Ethereum node. It asks for the address, and by default takes that of the test Ethereum in ethereum.yaml. A
# provider's address contains a key, so kubectl reads it from a pipe.
set -eu

test_ethereum=ws://ethereum:8545
printf 'ethereum node address [%s]: ' "$test_ethereum" >&2
read -r address || :
address=${address:-$test_ethereum}
network=developer
bridge=
mnemonic=
if [ "$address" != "$test_ethereum" ]; then
  printf 'network, mainnet, sepolia or developer [sepolia]: ' >&2
  read -r network || :
  printf 'address of the BitcoinBridge contract: ' >&2
  read -r bridge || :
  printf "recovery phrase of an account with ether, which pays Ethereum's fees for withdrawals (not shown): " >&2
  if [ -t 0 ]; then
    trap 'stty echo' EXIT
    trap 'exit 130' INT
    stty -echo
  fi
  read -r mnemonic || :
  echo >&2
fi
printf 'ethereum-node-address=%s\nnetwork=%s\nbridge-address=%s\nmnemonic=%s\n' \
  "$address" "${network:-sepolia}" "$bridge" "$mnemonic" |
  kubectl create secret generic ethereum-sidecar-config --from-env-file=/dev/stdin "$@"
