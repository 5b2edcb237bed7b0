/** One setting of a program. Build it with `setting.*`. */
export interface Setting<T> {
  readonly type: string;
  readonly help: string;
  /** How the help shows the value, such as `<file>`. Default: by its type. */
  readonly placeholder?: string | undefined;
  /** Name of the environment variable; default: the key in SCREAMING_SNAKE case. */
  readonly env: string | undefined;
  readonly default: T | undefined;
  readonly required: boolean;
  /**
   * A secret is read from the environment or from the file that `<ENV>_FILE` names, never from flags or the config
   * file. It is never printed.
   */
  readonly secret: boolean;
  /** Parses `text`. Throws an error that says what was expected. */
  readonly parse: (text: string) => T;
}

export type ConfigSpec = Readonly<Record<string, Setting<unknown>>>;

export type ConfigOf<S extends ConfigSpec> = {
  readonly [K in keyof S]: S[K] extends Setting<infer T> ? T : never;
};

export interface ConfigSources {
  /** The arguments without the program's name; default `process.argv.slice(2)`. */
  readonly argv?: readonly string[];
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Path of a JSON file whose keys are those of the spec. `--config PATH` and `CONFIG_FILE` can name it, too. */
  readonly file?: string;
}
