/**
 * Reads the command line and `bitcoin.conf` by Bitcoin Core's rules. The command line has priority over the file, and a
 * network's section over the lines above it. A list has the values of all of them.
 */
import { isAbsolute, join, resolve } from "node:path";
import { readTextSync } from "@coracle/base/text";
import { BlockchainError, messageOf } from "../errors.ts";
import { type ConfigLine, configLines } from "./config-file.ts";
import { isOption, type Kind, NETWORK_OPTIONS, NO_EFFECT_REASONS, OPTIONS, type OptionName } from "./options.ts";

interface ValueTypes {
  readonly flag: boolean;
  readonly integer: number;
  /** In satoshis. */
  readonly amount: number;
  /** -1 for off. */
  readonly amountOrOff: number;
  readonly text: string;
  readonly list: readonly string[];
  readonly hex: bigint;
}

/** Undefined for what is not set; an empty list if `-noNAME` was said. */
export type Options = { readonly [N in OptionName]: ValueTypes[(typeof OPTIONS)[N]] | undefined };

export interface ReadOptions {
  readonly options: Options;
  /** Log messages about options that have no effect or were ignored. */
  readonly notes: readonly string[];
  /** For standard error. */
  readonly warnings: readonly string[];
}

/** One value. `isOff` for `-noNAME`. */
interface GivenValue {
  readonly name: string;
  readonly value: string;
  readonly isOff: boolean;
}

const SECTION = "regtest";
const OTHER_NETWORKS: ReadonlySet<string> = new Set(["main", "test", "signet"]);
const configError = (message: string): BlockchainError => new BlockchainError("config", message);

/** Throws BlockchainError `config`, which names the option. */
export function readOptions(argv: readonly string[]): ReadOptions {
  const commandLine = argv.map(parseArgument);
  const notes = new Set<string>();
  const first = mergeOptions(commandLine, [], notes);
  const datadir = resolve(first.datadir ?? missing("datadir"));
  const main = configLines(readFile(datadir, first.conf));
  const { included, warnings } = includedLines(commandLine, valuesForNetwork(main, notes), datadir);
  const options = mergeOptions(commandLine, valuesForNetwork([...main, ...included], notes), notes);
  if (!options.regtest && options.chain !== "regtest")
    throw configError("this node has no main network and no public test network: start it with -regtest");
  return { options: { ...options, datadir }, notes: [...notes], warnings };
}

const missing = (name: string): never => {
  throw configError(`-${name} is missing: name a folder of this node's own`);
};

function parseArgument(text: string): GivenValue {
  const [, name, value = ""] = /^--?([^=]+)(?:=(.*))?$/s.exec(text) ?? [];
  if (name === undefined)
    throw configError(`Command line contains unexpected token '${text}', see bitcoind -h for a list of options.`);
  return parseGivenValue(name, value);
}

/** `noNAME` turns an option off, and `noNAME=0` on. */
function parseGivenValue(name: string, value: string): GivenValue {
  const plain = name.startsWith("no") && !isKnown(name) ? name.slice(2) : undefined;
  if (plain === undefined) return { name, value, isOff: false };
  return isTrue(value) ? { name: plain, value: "0", isOff: true } : { name: plain, value: "1", isOff: false };
}

const isKnown = (name: string): boolean => isOption(name) || NO_EFFECT_REASONS.has(name);
/**
 * As in Bitcoin Core, text that is not a number counts as 0. Unlike there, words for yes are the exception: otherwise
 * `regtest=true` would start a node of the main network.
 */
const isTrue = (value: string): boolean => /^(|true|yes|on)$/i.test(value) || Boolean(Number.parseInt(value, 10));

function readFile(datadir: string, conf: string | undefined): string {
  const path = conf && isAbsolute(conf) ? conf : join(datadir, conf ?? "bitcoin.conf");
  try {
    return readTextSync(path);
  } catch (error) {
    if (conf === undefined && (error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw configError(`the configuration file ${path} can't be read: ${messageOf(error)}`);
  }
}

/** The lines of the files that `bitcoin.conf` includes. These can't include others. */
function includedLines(
  commandLine: readonly GivenValue[],
  main: readonly GivenValue[],
  datadir: string,
): { readonly included: readonly ConfigLine[]; readonly warnings: readonly string[] } {
  const namesIn = (all: readonly { readonly name: string; readonly value: string }[]): readonly string[] =>
    all.filter(({ name }) => name === "includeconf").map(({ value }) => value);
  const onCommandLine = commandLine.find(({ name }) => name === "includeconf");
  if (onCommandLine?.isOff) return { included: [], warnings: [] };
  if (onCommandLine)
    throw configError(
      `Error parsing command line arguments: -includeconf cannot be used from commandline; -includeconf=${onCommandLine.value === "1" ? "true" : JSON.stringify(onCommandLine.value)}`,
    );
  const included = namesIn(main).flatMap((name) => configLines(readIncluded(datadir, name)));
  const warnings = namesIn(included).map(
    (name) => `warning: -includeconf cannot be used from included files; ignoring -includeconf=${name}`,
  );
  return { included, warnings };
}

function readIncluded(datadir: string, name: string): string {
  try {
    return readTextSync(resolve(datadir, name));
  } catch (cause) {
    throw new BlockchainError(
      "config",
      `Error reading configuration file: Failed to include configuration file ${name}`,
      { cause },
    );
  }
}

/** The lines for this network, those of its section first. */
function valuesForNetwork(lines: readonly ConfigLine[], notes: Set<string>): readonly GivenValue[] {
  const inSection: GivenValue[] = [];
  const general: GivenValue[] = [];
  for (const { section, name, value } of lines) {
    const option = parseGivenValue(name, value);
    if (section === SECTION) inSection.push(option);
    else if (section === undefined && NETWORK_OPTIONS.has(option.name))
      notes.add(`Config setting for -${option.name} only applied on ${SECTION} network when in [${SECTION}] section.`);
    else if (section === undefined) general.push(option);
    else if (!OTHER_NETWORKS.has(section)) notes.add(`Section [${section}] is not recognized.`);
  }
  return [...inSection, ...general];
}

function mergeOptions(commandLine: readonly GivenValue[], file: readonly GivenValue[], notes: Set<string>): Options {
  for (const { name, isOff, value } of [...commandLine, ...file]) checkSupported(name, isOff || value === "0", notes);
  const entries = Object.entries(OPTIONS).map(
    ([name, kind]) => [name, readOption(name, kind, commandLine, file)] as const,
  );
  return Object.fromEntries(entries) as Options;
}

/** Refuses what this node does not have, unless it is turned off. */
function checkSupported(name: string, isOff: boolean, notes: Set<string>): void {
  const reason = NO_EFFECT_REASONS.get(name);
  if (reason !== undefined) notes.add(`-${name} has no effect: ${reason}`);
  else if (!isOption(name) && !isOff) throw configError(`-${name} is not supported`);
}

function readOption(
  name: string,
  kind: Kind,
  commandLine: readonly GivenValue[],
  file: readonly GivenValue[],
): unknown {
  const [fromCommandLine, fromFile] = [commandLine, file].map((all) => all.filter((each) => each.name === name)) as [
    GivenValue[],
    GivenValue[],
  ];
  if (kind === "list") return readList(fromCommandLine, fromFile);
  // As in Bitcoin Core, the last value counts on the command line, and the first in the file.
  const chosen = fromCommandLine.at(-1) ?? fromFile[0];
  return chosen && READERS[kind](chosen.value, name);
}

function readList(
  fromCommandLine: readonly GivenValue[],
  fromFile: readonly GivenValue[],
): readonly string[] | undefined {
  if (fromCommandLine.length + fromFile.length === 0) return undefined;
  const afterLastNegation = (all: readonly GivenValue[]): readonly GivenValue[] =>
    all.slice(all.findLastIndex(({ isOff }) => isOff) + 1);
  const ignoresFile = fromCommandLine.some(({ isOff }) => isOff);
  return [...afterLastNegation(fromCommandLine), ...(ignoresFile ? [] : afterLastNegation(fromFile))].map(
    ({ value }) => value,
  );
}

const READERS: { readonly [K in Exclude<Kind, "list">]: (value: string, name: string) => ValueTypes[K] } = {
  flag: isTrue,
  text: (value) => value,
  integer(value, name) {
    if (!/^-?\d{1,15}$/.test(value)) throw configError(`-${name}=${value}: expected a whole number`);
    return Number(value);
  },
  amount(value, name) {
    if (!/^\d{1,8}(\.\d{1,8})?$/.test(value)) throw configError(`Invalid amount for -${name}=<amount>: '${value}'`);
    return Math.round(Number(value) * 1e8);
  },
  amountOrOff: (value, name) => (value === "-1" ? -1 : READERS.amount(value, name)),
  hex(value) {
    if (!/^(0x)?[0-9a-fA-F]{1,64}$/.test(value))
      throw configError(`Invalid non-hex (${value}) minimum chain work value specified`);
    return BigInt(`0x${value.replace(/^0x/, "")}`);
  },
};
