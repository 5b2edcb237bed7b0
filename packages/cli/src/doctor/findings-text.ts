/** Formats the findings of `coracle doctor` for the terminal. */
import type { Finding } from "./types.ts";

export function findingsText(findings: readonly Finding[]): string {
  const lines = findings.map(
    ({ level, what, means, fix }) =>
      `${level === "fault" ? "FAULT  " : "warning"}  ${what}\n         ${means}\n         > ${fix}`,
  );
  return lines.join("\n\n");
}
