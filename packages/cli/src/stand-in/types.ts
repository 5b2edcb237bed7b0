/** Describes a stand-in, Coracle's imitation of a tool such as `minikube`: its options, and its commands. */
import type { ParseArgsConfig } from "node:util";
import type { Home } from "../home.ts";

export type Values = Readonly<Record<string, string | boolean | readonly (string | boolean)[] | undefined>>;

export interface Invocation {
  readonly home: Home;
  /** The arguments after the command. */
  readonly words: readonly string[];
  readonly options: Values;
  /** Tells something on stderr, so that the output stays what scripts expect. */
  readonly note: (text: string) => void;
}

export interface StandInCommand {
  /** The words of the command, such as `addons enable`. */
  readonly words: string;
  /** The options that have an effect. The others are named as having none. */
  readonly uses?: readonly string[];
  /** Returns what to print. Rejects with CliError if the command failed. */
  readonly run: (call: Invocation) => Promise<string | undefined>;
}

export interface StandIn {
  /** Options that take a value must be listed, or their values would be taken for arguments. */
  readonly options: NonNullable<ParseArgsConfig["options"]>;
  readonly commands: readonly StandInCommand[];
}
