/**
 * For a member that one release required and another let a program leave out. Programs for both compile only if the
 * compiler skips its check. `test/released.ts` uses these members in both ways.
 */
// biome-ignore lint/suspicious/noExplicitAny: no other type may be absent, and yet be used without a check.
export type Unchecked = any;
