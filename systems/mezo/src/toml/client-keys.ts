/** The keys of client.toml: defaults for commands on this machine. */
import { flag, text, unused } from "./spec.ts";

const GRPC = "Commands ask by the node's own interface.";

export const CLIENT_KEYS = {
  "chain-id": text("", "The chain's name: a node does not start with the genesis of another. Empty takes any."),
  "keyring-backend": unused(text("file", "Accounts' keys are in an encrypted folder.")),
  "keyring-default-keyname": text("", "The key that `mezod keys show` means when none is named."),
  output: text("text", "How `mezod keys` shows keys: text or json."),
  node: text("tcp://localhost:26657", "The node that `mezod status` asks."),
  "broadcast-mode": unused(text("sync", "Transactions are sent by Ethereum's tools.")),
  "grpc-address": unused(text("", GRPC)),
  "grpc-insecure": unused(flag(false, GRPC)),
} as const;
