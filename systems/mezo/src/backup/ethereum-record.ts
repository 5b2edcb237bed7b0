/**
 * Copies `ethereum.json`, by which a validator refuses a sidecar on another Ethereum or contract. The shell does it, so
 * that it works with the images of all releases.
 */
import { type BackupContext, readOutput } from "@coracle/backup";
import { checkedJson, parseCheckedJson } from "@coracle/base/integrity";
import { type EthereumIdentity, isIdentity } from "../bridge/identity.ts";
import { MezoError } from "../errors.ts";
import { CONTAINER, HOME } from "./context.ts";

const PATH = `${HOME}/data/ethereum.json`;

/** Undefined if the validator has not met its Ethereum yet. */
export async function readRecord(context: BackupContext, pod: string): Promise<EthereumIdentity | undefined> {
  const text = await shell(context, pod, '[ ! -e "$0" ] || cat "$0"');
  const record = text === "" ? undefined : parseCheckedJson(text, PATH);
  if (record === undefined || isIdentity(record)) return record;
  throw new MezoError("invalid", `${PATH} of ${pod} does not name an Ethereum.`);
}

export async function writeRecord(context: BackupContext, pod: string, record: EthereumIdentity): Promise<void> {
  await shell(context, pod, 'echo "$1" > "$0.new" && sync "$0.new" && mv "$0.new" "$0"', checkedJson(record));
}

async function shell(context: BackupContext, name: string, script: string, ...values: string[]): Promise<string> {
  const command = ["sh", "-c", script, PATH, ...values];
  const { code, stdout, stderr } = await readOutput(context, { name, container: CONTAINER }, command);
  if (code !== 0) throw new MezoError("invalid", `${PATH} of ${name} could not be copied: ${stderr.trim()}`);
  return stdout;
}
