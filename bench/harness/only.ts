/** The option `--only`, as a regular expression for the names of workloads. */
const offered = new Set<string>();
let hasMatched = false;

export function isChosen(name: string, only: string): boolean {
  const matches = new RegExp(only).test(name);
  offered.add(name);
  hasMatched ||= matches;
  return matches;
}

/** What to tell the user if `isChosen` has refused every name so far. */
export function problemOfChoice(): string | undefined {
  if (hasMatched || offered.size === 0) return undefined;
  const examples = [...offered].slice(0, 3).map((name) => `"${name}"`);
  return `No workload was chosen. Their names are like ${examples.join(", ")}.`;
}
