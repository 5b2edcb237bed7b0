/**
 * Handles parameters that are secrets. They should not be on the command line: every user of the machine can see it
 * there, and the shell keeps it in its history.
 */
import { BlockchainError } from "../errors.ts";
import type { StandardInput } from "./standard-input.ts";

const NEW_PASSPHRASE = "new passphrase";

/** For each method, the positions of its secret parameters and what to ask for. */
const SECRETS: Readonly<Record<string, Readonly<Record<number, string>>>> = {
  createwallet: { 3: NEW_PASSPHRASE, 8: "words", 9: "extension of the words" },
  encryptwallet: { 0: NEW_PASSPHRASE },
  walletpassphrase: { 0: "passphrase" },
  walletpassphrasechange: { 0: "old passphrase", 1: NEW_PASSPHRASE },
};
const PASSPHRASE_METHODS = ["encryptwallet", "walletpassphrase", "walletpassphrasechange"];

export interface Sources {
  /** As `bitcoin-cli -stdin`: reads more parameters from standard input, one per line. */
  readonly stdin?: boolean | undefined;
  /** As `bitcoin-cli -stdinwalletpassphrase`: reads the passphrases that are not on the command line. */
  readonly stdinwalletpassphrase?: boolean | undefined;
}

/**
 * The parameters of a call, from the command line and standard input. Calls `warn` if the command line contains a
 * secret.
 */
export async function parametersOf(
  method: string,
  words: readonly string[],
  { stdin, stdinwalletpassphrase }: Sources,
  input: StandardInput,
  warn: (line: string) => void,
): Promise<readonly unknown[]> {
  const passphrases = stdinwalletpassphrase ? await askPassphrases(method, words.length, input) : [];
  const fromCommandLine = words.map((word, index) => parameterOf(method, passphrases.length + index, word));
  if (fromCommandLine.some((value, index) => value && SECRETS[method]?.[passphrases.length + index]))
    warn(
      `${method}: other users of this machine can read a secret on a command line. Leave it out, and say --stdin or --stdinwalletpassphrase.`,
    );
  const given = [...passphrases, ...fromCommandLine];
  const rest = stdin ? await input.rest(`parameters of ${method}`) : [];
  return [...given, ...rest.map((line, index) => parameterOf(method, given.length + index, line))];
}

/** A passphrase stays text, even if it has only digits. */
function parameterOf(method: string, position: number, word: string): unknown {
  const value = jsonOrText(word);
  return SECRETS[method]?.[position] && typeof value !== "string" && value !== null ? word : value;
}

/**
 * Asks for the passphrases that are missing on the command line, but always for at least one: as with `bitcoin-cli`,
 * the old passphrase is asked for even if the new one is on the command line.
 */
async function askPassphrases(method: string, givenCount: number, input: StandardInput): Promise<readonly string[]> {
  if (!PASSPHRASE_METHODS.includes(method))
    throw new BlockchainError("config", `--stdinwalletpassphrase is for ${PASSPHRASE_METHODS.join(", ")}`);
  const prompts = Object.values(SECRETS[method] ?? {});
  const passphrases: string[] = [];
  for (const label of prompts.slice(0, Math.max(1, prompts.length - givenCount)))
    passphrases.push(await askSecret(label, input));
  return passphrases;
}

/**
 * A new passphrase must be typed twice at a terminal: it is not shown, and a typing error would lock the wallet for
 * good.
 */
export async function askSecret(label: string, input: StandardInput): Promise<string> {
  const secret = await input.line(label);
  if (label !== NEW_PASSPHRASE || !input.isTerminal || (await input.line(`${label} again`)) === secret) return secret;
  throw new BlockchainError("config", "the two passphrases differ; nothing was changed");
}

/** Parses JSON (numbers, true, false, null, lists, objects and quoted text). Returns any other text as it is. */
function jsonOrText(text: string): unknown {
  // Keep long numbers as text: a hash of digits only, or a large amount, would lose digits as a number.
  if (/^\d{16,}$/.test(text)) return text;
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return text;
  }
}
