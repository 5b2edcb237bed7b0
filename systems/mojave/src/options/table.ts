/**
 * Turns settings of `@coracle/pod` into commander's options, since mojave's programs have subcommands. A setting's key
 * is its name in `opts()`. Unlike with `loadConfig`, only a setting that names an environment variable has one.
 */
import { type ConfigSpec, flagName, listenHost, PodError, type Setting, setting } from "@coracle/pod";
import { type Command, InvalidArgumentError, Option } from "commander";

export const PORT = { placeholder: "<port>", min: 0, max: 65_535 };

/** An address to listen on. */
export const ADDRESS = { placeholder: "<address>", parse: (text: string): string => listenHost(text) };

/** An option that exists only because other programs of the Mojave network have it. `reason` says why it has no effect. */
export const ignored = (reason: string, placeholder = "") => ({
  ...setting.string({ help: reason, placeholder }),
  isIgnored: true,
});

export function addOptions(command: Command, spec: ConfigSpec): Command {
  for (const [key, declared] of Object.entries(spec)) {
    const { help, env, placeholder } = declared;
    // A switch that is on by default can only be turned off.
    const flag = flagName(!placeholder && declared.default === true ? `no-${key}` : key);
    const option = new Option(placeholder ? `${flag} ${placeholder}` : flag, help).hideHelp("isIgnored" in declared);
    if (declared.default !== undefined && !option.negate) option.default(declared.default);
    // Treat an empty variable as unset, since manifests write `value: ""` for that.
    if (env !== undefined && process.env[env] !== "") option.env(env);
    if (placeholder && !option.variadic) option.argParser(parserOf(declared));
    command.addOption(option.makeOptionMandatory(declared.required));
  }
  return command;
}

/** Commander names the option only in its own kind of error. */
const parserOf =
  (declared: Setting<unknown>) =>
  (text: string): unknown => {
    // Stricter than pod's booleans: one of these deletes an archive, and another lets unbacked coins be withdrawn.
    if (declared.type === "boolean" && text !== "true" && text !== "false")
      throw new InvalidArgumentError("Expected true or false.");
    try {
      return declared.parse(text);
    } catch (error) {
      throw error instanceof PodError ? new InvalidArgumentError(`${error.message.replace(/^e/, "E")}.`) : error;
    }
  };

/** Messages about the given options that have no effect. */
export function ignoredOptions(command: Command, spec: ConfigSpec): readonly string[] {
  const isGiven = (key: string) => ["cli", "env"].includes(command.getOptionValueSource(key) ?? "");
  return Object.entries(spec)
    .filter(([key, declared]) => "isIgnored" in declared && isGiven(key))
    .map(([key, { help }]) => `${flagName(key)} has no effect here: ${help}`);
}
