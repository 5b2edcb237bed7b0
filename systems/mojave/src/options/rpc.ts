/** The options of JSON-RPC that sequencers and nodes share. */
import { type RpcLimits, rpcNamespaces } from "@coracle/evm";
import { type ConfigOf, setting } from "@coracle/pod";
import { InvalidArgumentError } from "commander";

/** Parses a list of namespaces, separated by commas. */
export function namespaces(text: string): readonly string[] {
  const names = text.split(",").map((name) => name.trim());
  if (names.every((name) => rpcNamespaces.includes(name))) return names;
  throw new InvalidArgumentError(`Expected some of ${rpcNamespaces.join(",")}.`);
}

export const RPC_OPTIONS = {
  "http.api": setting.custom({
    placeholder: "<names>",
    env: "ETHREX_HTTP_API",
    help: "namespaces of JSON-RPC, such as eth,net,web3 (default: all)",
    parse: namespaces,
  }),
  "rpc.maxAnswerBytes": setting.integer({
    placeholder: "<size>",
    env: "RPC_MAX_ANSWER_BYTES",
    help: "bytes of a trace, a simulation, or a list of logs or receipts (default: 64 MiB with 2 GiB of memory)",
    min: 1 << 20,
    max: 500 << 20,
  }),
};

export const rpcLimits = ({
  "rpc.maxAnswerBytes": maxAnswerBytes,
}: ConfigOf<typeof RPC_OPTIONS>): Partial<RpcLimits> => (maxAnswerBytes === undefined ? {} : { maxAnswerBytes });
