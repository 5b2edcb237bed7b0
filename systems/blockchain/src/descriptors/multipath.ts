/**
 * Multipath descriptors (BIP 389): a step such as `<0;1>` makes one text stand for several descriptors. The first has the
 * first choice of every key, the second the second, and so on. Errors are worded as in Bitcoin Core.
 */
import { DescriptorError } from "./errors.ts";
import { parsePath } from "./parse-key.ts";

const BETWEEN_KEYS = /([(),{}])/;
const MULTIPATH_STEP = /(?<=\/)<[^<>/]*>(?=[/\]]|$)/g;

const fail = (message: string): never => {
  throw new DescriptorError(message);
};

/**
 * The descriptors that a text without a checksum stands for. They are not checked yet. Throws `DescriptorError`, also if
 * together they would be longer than `maxLength`.
 */
export function singlePaths(body: string, maxLength: number): readonly string[] {
  if (!body.includes("<")) return [body];
  const counts = new Set(body.split(BETWEEN_KEYS).flatMap((key) => countChoices(key) ?? []));
  if (counts.size > 1) return fail("Multipath derivation paths have mismatched lengths");
  const [count = 1] = counts;
  if (count * body.length > maxLength) return fail(`The descriptor's paths have more than ${maxLength} characters`);
  const single = (index: number): string =>
    body
      .split(BETWEEN_KEYS)
      .map((key) => key.replace(MULTIPATH_STEP, (step) => choicesOf(step)[index] as string))
      .join("");
  return Array.from({ length: count }, (_, index) => single(index));
}

const choicesOf = (step: string): readonly string[] => step.slice(1, -1).split(";");

/** Undefined if the key has one path. */
function countChoices(key: string): number | undefined {
  const [step, another] = key.matchAll(MULTIPATH_STEP);
  if (!step) return undefined;
  if (step.index < key.indexOf("]"))
    return fail(`Key path value '${step[0]}' specifies multipath in a section where multipath is not allowed`);
  if (another) return fail("Multiple multipath key path specifiers found");
  const choices = choicesOf(step[0]);
  if (choices.length < 2) return fail("Multipath key path specifiers must have at least two items");
  const seen = new Set<number>();
  for (const value of parsePath(choices, { hardened: "h" })) {
    if (seen.has(value)) return fail(`Duplicated key path value ${value} in multipath specifier`);
    seen.add(value);
  }
  return choices.length;
}
