/** Sets of commands as bitmasks, so that an ACL rule costs the same for one command as for all. */
import type { CommandSpec } from "../command.ts";
import { categoriesOf } from "./categories.ts";

export type CommandSet = bigint;

/** Every command by its full name, such as `get`, `config` and `config|get`. */
export class CommandCatalog {
  readonly all: CommandSet;
  readonly #byName = new Map<string, { readonly command: CommandSpec; readonly bit: CommandSet }>();
  /** By a command's full name, or by `@` and a category. */
  readonly #sets = new Map<string, CommandSet>();

  constructor(commands: readonly CommandSpec[]) {
    let bit = 1n;
    for (const command of commands) {
      const subcommandNames = Object.keys(command.subcommands ?? {}).map(
        (word) => `${command.name}|${word.toLowerCase()}`,
      );
      for (const name of [command.name, ...subcommandNames]) {
        this.#byName.set(name, { command, bit });
        for (const set of [name, command.name, ...categoriesOf(command, name).map((category) => `@${category}`)])
          this.#sets.set(set, this.setOf(set) | bit);
        bit <<= 1n;
      }
    }
    this.all = bit - 1n;
  }

  get names(): readonly string[] {
    return [...this.#byName.keys()];
  }

  get(name: string): CommandSpec | undefined {
    return this.#byName.get(name)?.command;
  }

  /** The command without its subcommands. */
  bitOf(name: string): CommandSet {
    return this.#byName.get(name)?.bit ?? 0n;
  }

  /** A command with its subcommands, or the commands of `@category`. */
  setOf(name: string): CommandSet {
    return this.#sets.get(name) ?? 0n;
  }

  namesIn(category: string): readonly string[] {
    const set = this.setOf(`@${category}`);
    return [...this.#byName].flatMap(([name, { bit }]) => (set & bit ? name : []));
  }
}
