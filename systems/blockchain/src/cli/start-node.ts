/**
 * `startnode <miner> <webserver> <peers… or local> -- <mining address>`: starts a node with positional arguments
 * instead of settings.
 */
import { basename, dirname, resolve } from "node:path";
import { BlockchainError } from "../errors.ts";

const BOOLEAN_WORDS: Readonly<Record<string, boolean>> = { yes: true, no: false, true: true, false: false };

/** The same settings as flags of `node`. Throws BlockchainError `config`. */
export function startNodeFlags(argv: readonly string[]): readonly string[] {
  const end = argv.indexOf("--");
  const [miner, webServer, ...peers] = end < 0 ? argv : argv.slice(0, end);
  const [address, ...more] = end < 0 ? [] : argv.slice(end + 1);
  if (more.length > 0) throw new BlockchainError("config", "give at most one mining address after --");
  const isMiner = parseBoolean("miner", miner);
  const isWebServer = parseBoolean("webserver", webServer);
  if (isMiner && isWebServer) throw new BlockchainError("config", "a node is either a miner or a webserver: yes twice");
  return [
    isMiner ? "--node-is-miner" : "--no-node-is-miner",
    isWebServer ? "--node-is-web-server" : "--no-node-is-web-server",
    ...(peers.length > 0 ? ["--node-connect-nodes", peers.join(",")] : []),
    ...(address ? ["--node-mining-address", address] : []),
  ];
}

function parseBoolean(parameter: string, word: string | undefined): boolean {
  const value = BOOLEAN_WORDS[word?.toLowerCase() ?? ""];
  if (value === undefined) throw new BlockchainError("config", `${parameter}: say yes or no, not ${word ?? "nothing"}`);
  return value;
}

/**
 * Replaces `--data-dir DIR` by the two settings that name this folder, so that it is the one that the client commands
 * mean by the flag. It is no setting itself: a `DATA_DIR` in an existing deployment must not move its chain.
 */
export function withDataDir(argv: readonly string[]): readonly string[] {
  return argv.flatMap((word, at) => {
    if (word === "--data-dir" && at < argv.length - 1) return [];
    const given = argv[at - 1] === "--data-dir" ? word : /^--data-dir(?:=(.*))?$/s.exec(word)?.slice(1).join("");
    if (given === undefined) return [word];
    if (given === "" || given.startsWith("--")) throw new BlockchainError("config", "--data-dir: a folder is missing");
    const dir = resolve(given);
    return [`--tree-dir=${dirname(dir)}`, `--blocks-tree=${basename(dir)}`];
  });
}
