/** Validation of a pod's sysctls. */
import { items } from "../defaulting.ts";
import type { ApiObject } from "../types.ts";
import { duplicate, type FieldError, invalid, required } from "../validation/field-error.ts";
import { repeatsIn } from "../validation/rules.ts";

const MAX_LENGTH = 253;
const PATTERN = "^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$";
const WORD = /^[a-z0-9]([-_a-z0-9]*[a-z0-9])?$/;

const isValid = (name: string): boolean =>
  name.length <= MAX_LENGTH && name.split(/[./]/).every((part) => WORD.test(part));

/** The settings that belong to a namespace of the kernel. A pod can't have its own if it shares that namespace. */
const namespacedSysctls = [
  ["hostNetwork", /^net\./],
  ["hostIPC", /^(kernel\.(sem$|shm|msg)|fs\.mqueue\.)/],
] as const;

export function validateSysctls(path: string, spec: ApiObject): FieldError[] {
  const names = items(spec.securityContext?.sysctls).map(({ name }) => String(name ?? ""));
  const repeats = repeatsIn(names);
  return names.flatMap((name, index) => {
    const field = `${path}.securityContext.sysctls[${index}].name`;
    if (name === "") return [required(field)];
    if (!isValid(name))
      return [invalid(field, name, `must have at most ${MAX_LENGTH} characters and match regex ${PATTERN}`)];
    const conflict = namespacedSysctls.find(
      ([hostField, pattern]) => spec[hostField] && pattern.test(name.replaceAll("/", ".")),
    );
    if (conflict) return [invalid(field, name, `may not be specified when '${conflict[0]}' is true`)];
    return repeats.has(index) ? [duplicate(field, name)] : [];
  });
}
