// @ts-check
/** Finds out what has changed, from the files themselves and from Git. */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { exists, root } from "../build/workspaces.mjs";
import { DURATIONS_FILE } from "./records.mjs";

const DAY_SECONDS = 86_400;

/**
 * The lines that Git prints; undefined if it fails, as in a checkout without its history.
 *
 * @param {string[]} args
 */
function git(...args) {
  const { status, stdout } = spawnSync("git", ["-c", "core.quotePath=false", ...args], {
    cwd: root,
    encoding: "utf8",
    maxBuffer: 1 << 26,
  });
  return status === 0 ? stdout.split("\n").filter(Boolean) : undefined;
}

export const headCommit = () => git("rev-parse", "HEAD")?.[0] ?? "";

/**
 * The paths that differ from the commit `since`, committed or not; undefined if there is no such commit. By default that
 * is the newest commit that is a day older than HEAD, or the last one that has recorded durations, if that is later.
 *
 * @param {string} [since]
 */
export function changedPaths(since) {
  const changed = git("diff", "--name-only", since ?? defaultBase(), "--");
  if (!changed && since !== undefined) return undefined;
  return new Set([...(changed ?? []), ...(git("ls-files", "--others", "--exclude-standard") ?? [])]);
}

function defaultBase() {
  const dayBefore = Number(git("log", "-1", "--format=%ct")?.[0]) - DAY_SECONDS;
  const [recorded] = git("rev-list", "-1", `--max-age=${dayBefore}`, "HEAD", "--", DURATIONS_FILE) ?? [];
  return recorded ?? git("rev-list", "-1", `--min-age=${dayBefore}`, "HEAD")?.[0] ?? "HEAD";
}

/**
 * A test file, and the pages of the manual that it names by their whole path: it may run their commands.
 *
 * @param {string} path
 */
export function inputsOf(path) {
  const pages = readFileSync(join(root, path), "utf8").match(/(?<=["`])[\w/-]+\.md(?=["`])/g) ?? [];
  return [path, ...new Set(pages.filter(exists))];
}

/** @param {string} path */
export const fingerprintOf = (path) =>
  inputsOf(path)
    .reduce((hash, input) => hash.update(readFileSync(join(root, input))), createHash("sha256"))
    .digest("hex");
