/** Parses the settings of `coracle fault add`, according to the table of faults. */
import { durationAsCount } from "@coracle/base/duration";
import { commonParameters, faultKinds, findFaultRow, type Parameters } from "@coracle/cluster/faults";
import { usageError } from "../errors.ts";

/** Throws CliError with the list of known kinds if this one is unknown. */
export function parametersOf(kind: string): Parameters {
  const row = findFaultRow(kind);
  if (row === undefined) throw usageError(`There is no fault ${kind}. Kinds: ${faultKinds.join(", ")}.`);
  return { ...row.parameters, ...commonParameters };
}

/**
 * Parses `name=value` words as parameters of the kind. Throws CliError with the accepted parameters or values if a word
 * is invalid.
 */
export function readSettings(kind: string, words: readonly string[]): Record<string, unknown> {
  const parameters = parametersOf(kind);
  const pairs = words.map((word): [string, unknown] => {
    const equalsAt = word.indexOf("=");
    const name = equalsAt < 0 ? word : word.slice(0, equalsAt);
    const parameter = Object.hasOwn(parameters, name) ? parameters[name] : undefined;
    if (equalsAt < 0 || parameter === undefined)
      throw usageError(
        `${word} is not a setting of ${kind}, which takes ${Object.keys(parameters).join(", ")}, each as name=value. See: coracle fault kinds ${kind}`,
      );
    const given = word.slice(equalsAt + 1);
    const value = parameter.parse(name.endsWith("Ms") ? withoutUnit(given) : given);
    if (!parameter.accepts(value)) throw usageError(`${name} takes ${parameter.takes}, not ${given}.`);
    return [name, value];
  });
  return Object.fromEntries(pairs);
}

/** A clock's offset can be negative. */
const withoutUnit = (text: string): string =>
  text.startsWith("-") ? `-${durationAsCount(text.slice(1), "ms")}` : durationAsCount(text, "ms");
