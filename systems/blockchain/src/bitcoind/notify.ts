/**
 * `-blocknotify` and `-walletnotify`: shell commands that run for each new block and each changed wallet transaction.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Logger } from "@coracle/pod";
import { BlockchainError, messageOf } from "../errors.ts";
import { Semaphore } from "../limits/semaphore.ts";
import type { BlockchainNode } from "../node/open-node.ts";
import { hashText } from "../primitives/hash.ts";
import type { Options } from "./read-options.ts";

const MAX_RUNNING = 16;
const MAX_WAITING = 100_000;

/** Returns a function that unsubscribes, and drops the commands that have not started. */
export function notifyCommands(
  { chain, network, wallets }: BlockchainNode,
  { blocknotify, walletnotify }: Pick<Options, "blocknotify" | "walletnotify">,
  logger: Logger,
): () => void {
  const semaphore = new Semaphore(MAX_RUNNING);
  let [pending, isStopped] = [0, false];
  const run = (template: string, values: Readonly<Record<string, string>>): void => {
    const command = template.replace(/%(\w)/g, (whole, letter: string) => values[letter] ?? whole);
    if (pending >= MAX_WAITING) {
      logger.warn("a command is dropped, since too many wait", { command });
      return;
    }
    pending++;
    semaphore
      .run(new AbortController().signal, () => (isStopped ? undefined : shell(command)))
      .catch((error: unknown) => logger.warn("a command failed", { command, reason: messageOf(error) }))
      .finally(() => pending--);
  };
  // `-noblocknotify` reads as 0.
  const isSet = (template: string | undefined): template is string => !!template && template !== "0";
  const stops = [
    chain.subscribe(({ kind, entry, hash }) => {
      // As in Bitcoin Core, a node that catches up does not tell of each old block.
      const shouldNotify = kind === "connected" && (!network.isSyncing || entry === chain.bestHeader);
      if (shouldNotify && isSet(blocknotify)) run(blocknotify, { s: hashText(hash) });
    }),
    wallets.subscribe(({ wallet, txid }) => {
      if (!isSet(walletnotify)) return;
      const status = wallets.get(wallet)?.transaction(txid)?.status;
      const [b, h] = status?.kind === "confirmed" ? [status.blockHash, String(status.height)] : ["unconfirmed", "-1"];
      run(walletnotify, { s: txid, w: quoted(wallet), b, h });
    }),
  ];
  return () => {
    isStopped = true;
    for (const stop of stops) stop();
  };
}

/** Whoever may create a wallet chooses its name, so the shell must take that as one word and nothing more. */
const quoted = (text: string): string => `'${text.replaceAll("'", `'"'"'`)}'`;

async function shell(command: string): Promise<void> {
  const child = spawn(command, { shell: true, stdio: ["ignore", "inherit", "inherit"] });
  const [code, signal] = (await once(child, "exit")) as [number | null, string | null];
  if (code !== 0) throw new BlockchainError("refused", `it ended with ${code ?? signal}`);
}
