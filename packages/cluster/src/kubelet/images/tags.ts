/**
 * Guesses whether an image has a certain tag. There is no registry to ask, but a rollout to a mistyped tag must get
 * stuck here, as in any other cluster. Pure.
 */

const knownWords = [
  "latest stable mainline edge current lts oldstable unstable rolling nightly",
  "slim alpine perl otel musl glibc uclibc debug minimal management full",
  "bookworm bullseye buster trixie sid testing noble jammy focal bionic amd64 arm64",
]
  .join(" ")
  .split(" ");

const wordPattern = new RegExp(`^(${knownWords.join("|")})(\\d+(\\.\\d+)*)?$`);
/** Matches dates. Ubuntu and Debian use them in tags. */
const DATE = /^20\d{6}(\.\d+)?$/;
const VERSION = /^v?(\d{1,3})(\.\d{1,2}){0,3}(rc\d+|[ab]\d+)?$/;

/** Whether the tag consists of parts such as `1.27`, `alpine3.19` and `slim`. */
export function isPlausibleTag(tag: string, maxMajor = Number.POSITIVE_INFINITY): boolean {
  const [first = "", ...rest] = tag.split("-");
  const major = VERSION.exec(first)?.[1];
  const isFirstPartKnown =
    major === undefined ? wordPattern.test(first) || DATE.test(first) : Number(major) <= maxMajor;
  return isFirstPartKnown && rest.every((part) => wordPattern.test(part) || VERSION.test(part) || DATE.test(part));
}
