/** The options of JSON-RPC that sequencers and nodes share. */
import { type RpcLimits, rpcNamespaces } from "@coracle/evm";
import { InvalidArgumentError } from "commander";
import { integer, type OptionRow } from "./table.ts";

export interface RpcSettings {
  readonly "http.api"?: readonly string[];
  readonly "rpc.maxAnswerBytes"?: number;
}

/** Parses a list of namespaces, separated by commas. */
export function namespaces(text: string): readonly string[] {
  const names = text.split(",").map((name) => name.trim());
  if (names.every((name) => rpcNamespaces.includes(name))) return names;
  throw new InvalidArgumentError(`Expected some of ${rpcNamespaces.join(",")}.`);
}

export const RPC_OPTIONS: readonly OptionRow[] = [
  {
    flags: "--http.api <names>",
    env: "ETHREX_HTTP_API",
    help: "namespaces of JSON-RPC, such as eth,net,web3 (default: all)",
    parse: namespaces,
  },
  {
    flags: "--rpc.max-answer-bytes <size>",
    env: "RPC_MAX_ANSWER_BYTES",
    help: "bytes of a trace, a simulation, or a list of logs or receipts (default: 64 MiB with 2 GiB of memory)",
    parse: integer(1 << 20, 500 << 20),
  },
];

export const rpcLimits = ({ "rpc.maxAnswerBytes": maxAnswerBytes }: RpcSettings): Partial<RpcLimits> =>
  maxAnswerBytes === undefined ? {} : { maxAnswerBytes };
