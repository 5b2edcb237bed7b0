/** Semantic versions in CEL (https://kubernetes.io/docs/reference/using-api/cel/#kubernetes-semver-library). */
import type { Environment } from "@marcbachmann/cel-js";
import { type FunctionOverload, parseOrThrow, register } from "./functions.ts";

class CelVersion {
  readonly numbers: readonly bigint[];
  /** The parts after the dash. A version without any is newer. */
  readonly prerelease: readonly string[];
  constructor(numbers: readonly bigint[], prerelease: readonly string[]) {
    this.numbers = numbers;
    this.prerelease = prerelease;
  }
}

const NUMBER = "(0|[1-9]\\d*)";
const PRERELEASE_PART = "(?:0|[1-9]\\d*|\\d*[A-Za-z-][\\dA-Za-z-]*)";
/** From https://semver.org. */
const semverPattern = new RegExp(
  `^${NUMBER}\\.${NUMBER}\\.${NUMBER}(?:-(${PRERELEASE_PART}(?:\\.${PRERELEASE_PART})*))?(?:\\+[\\dA-Za-z-]+(?:\\.[\\dA-Za-z-]+)*)?$`,
);

function parse(text: string): CelVersion | undefined {
  const [, major, minor, patch, prerelease] = semverPattern.exec(text) ?? [];
  if (major === undefined || minor === undefined || patch === undefined) return undefined;
  return new CelVersion([major, minor, patch].map(BigInt), prerelease?.split(".") ?? []);
}

/** Accepts a leading `v`, leading zeros, and versions without a minor or a patch number. */
function parseLoosely(text: string): CelVersion | undefined {
  const [major = "", minor, ...rest] = text.replace(/^v/, "").split(".");
  const isShort = minor === undefined || rest.length === 0;
  if (isShort && /[+-]/.test(minor ?? major)) return undefined;
  const parts = [major, minor ?? "0", isShort ? "0" : rest.join(".")];
  return parse(parts.map((part) => part.replace(/^0+(?=\d)/, "")).join("."));
}

const parseAs = (text: string, isLoose: boolean) => (isLoose ? parseLoosely(text) : parse(text));

const compareValues = <T extends bigint | string>(a: T, b: T): bigint => (a < b ? -1n : a > b ? 1n : 0n);

function compare(a: CelVersion, b: CelVersion): bigint {
  for (const [i, left] of a.numbers.entries()) {
    const order = compareValues(left, b.numbers[i] ?? 0n);
    if (order !== 0n) return order;
  }
  if (a.prerelease.length === 0 || b.prerelease.length === 0)
    return compareValues(BigInt(b.prerelease.length), BigInt(a.prerelease.length));
  return comparePrerelease(a.prerelease, b.prerelease);
}

function comparePrerelease(a: readonly string[], b: readonly string[]): bigint {
  for (const [i, left] of a.entries()) {
    const right = b[i];
    if (right === undefined) return 1n;
    const [isLeftNumber, isRightNumber] = [/^\d+$/.test(left), /^\d+$/.test(right)];
    // Numbers come before words.
    if (isLeftNumber !== isRightNumber) return isLeftNumber ? -1n : 1n;
    const order = isLeftNumber ? compareValues(BigInt(left), BigInt(right)) : compareValues(left, right);
    if (order !== 0n) return order;
  }
  return a.length < b.length ? -1n : 0n;
}

const functions: readonly FunctionOverload[] = [
  ["isSemver(string): bool", (text: string) => parse(text) !== undefined],
  ["isSemver(string, bool): bool", (text: string, isLoose: boolean) => parseAs(text, isLoose) !== undefined],
  ["semver(string): Semver", parseOrThrow("semantic version", parse)],
  [
    "semver(string, bool): Semver",
    (text: string, isLoose: boolean) => parseOrThrow("semantic version", (each) => parseAs(each, isLoose))(text),
  ],
  ["Semver.major(): int", ({ numbers }: CelVersion) => numbers[0]],
  ["Semver.minor(): int", ({ numbers }: CelVersion) => numbers[1]],
  ["Semver.patch(): int", ({ numbers }: CelVersion) => numbers[2]],
  ["Semver.compareTo(Semver): int", compare],
  ["Semver.isLessThan(Semver): bool", (a: CelVersion, b: CelVersion) => compare(a, b) < 0n],
  ["Semver.isGreaterThan(Semver): bool", (a: CelVersion, b: CelVersion) => compare(a, b) > 0n],
];

export function addVersions(environment: Environment): Environment {
  environment
    .registerType("Semver", CelVersion)
    .registerOperator("Semver == Semver", (a: CelVersion, b: CelVersion) => compare(a, b) === 0n);
  return register(environment, functions);
}
