import { usageError } from "../errors.ts";

/** Parses the integer value of an option. If it is invalid, the error names the option and its range. */
export function numberOption(
  flag: string,
  value: string | boolean | undefined,
  { min, max, otherwise }: { readonly min: number; readonly max: number; readonly otherwise: number },
): number {
  if (value === undefined) return otherwise;
  const parsed = Number(value);
  if (!Number.isInteger(parsed) || parsed < min || parsed > max)
    throw usageError(`${flag} takes a whole number from ${min} to ${max}, not ${value}.`);
  return parsed;
}

/** `--timeout`, which is given in seconds, in milliseconds. */
export const timeoutOption = (value: string | boolean | undefined, defaultSeconds: number): number =>
  numberOption("--timeout", value, { min: 1, max: 86_400, otherwise: defaultSeconds }) * 1000;

/** `--namespace`. It is checked here because an empty name, or `*`, would stand for other namespaces. */
export function namespaceOption(value: string | boolean | undefined): string | undefined {
  if (value === undefined) return undefined;
  if (/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(String(value))) return String(value);
  throw usageError(`A namespace has 1 to 63 lower-case letters, digits and hyphens, unlike ${JSON.stringify(value)}.`);
}

/** The namespace of the embedded cluster that `coracle env --namespace` has chosen for this shell. */
export const shellNamespace = (): string | undefined => namespaceOption(process.env.CORACLE_NAMESPACE || undefined);

export function releaseOption(value: string | boolean | undefined): string | undefined {
  if (value === undefined) return undefined;
  if (/^[a-z0-9]([-a-z0-9.]{0,61}[a-z0-9])?$/.test(String(value))) return String(value);
  throw usageError(`--release takes the name of an installation or a Helm release, not ${JSON.stringify(value)}.`);
}

/** The installation on the embedded cluster that `coracle env --release` has chosen for this shell. */
export const shellRelease = (): string | undefined => releaseOption(process.env.CORACLE_RELEASE || undefined);
