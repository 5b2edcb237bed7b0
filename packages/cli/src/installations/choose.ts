/** Decides which installation a command means. Pure. */
import { type CliError, usageError } from "../errors.ts";
import type { FoundInstallation } from "./list.ts";

/** An installation's own name comes before that of a Helm release, and the system's name before any other. */
export function candidatesAmong(
  found: readonly FoundInstallation[],
  system: string,
  release: string | undefined,
): readonly FoundInstallation[] {
  const named = found.filter(({ name }) => name === (release ?? system));
  if (named.length > 0) return named;
  return release === undefined ? found : found.filter(({ helmRelease }) => helmRelease === release);
}

/** Lists the flags with which each is reached. */
export function choiceError(problem: string, found: readonly FoundInstallation[]): CliError {
  const lines = found.map(
    ({ name, namespace, isUp }) => `--namespace ${namespace} --release ${name}${isUp ? "" : "   (down)"}`,
  );
  const advice = lines.length > 0 ? "Choose one:" : "Named installations are made with the system's Helm chart.";
  return usageError([`${problem} Nothing was changed. ${advice}`, ...lines.sort()].join("\n  "));
}
