/** Reads SHARDS and MEMBERS_PER_SHARD from the mounted ConfigMap, which follows edits. */
import { readFileSync } from "node:fs";
import type { ServerSettings } from "../settings.ts";
import { countIn, MAX_MEMBERS_PER_SHARD, MAX_SHARDS } from "./layout.ts";

export const DEFAULT_MEMBERS_PER_SHARD = 3;

export interface ShardSettings {
  /** Undefined if it is not set, or if one of the two is invalid. */
  readonly shards?: number | undefined;
  readonly membersPerShard?: number | undefined;
  /** Why the settings are ignored. */
  readonly problem?: string;
}

export function parseShardSettings(shardsText: string, membersText: string): ShardSettings {
  const [shards, membersPerShard] = [countIn(shardsText, MAX_SHARDS), countIn(membersText, MAX_MEMBERS_PER_SHARD)];
  if (shardsText !== "" && shards === undefined) return invalid("SHARDS", MAX_SHARDS, shardsText);
  if (membersText !== "" && membersPerShard === undefined)
    return invalid("MEMBERS_PER_SHARD", MAX_MEMBERS_PER_SHARD, membersText);
  return { shards, membersPerShard };
}

const invalid = (name: string, max: number, text: string): ShardSettings => ({
  problem: `${name} must be a number from 1 to ${max}, not "${text.slice(0, 20)}". The shards stay as they are.`,
});

export const readShardSettings = (files: Pick<ServerSettings, "shardsFile" | "membersPerShardFile">): ShardSettings =>
  parseShardSettings(textOf(files.shardsFile), textOf(files.membersPerShardFile));

/** The file is small and in memory, so it is read without a thread. A key that is not set has no file. */
function textOf(path: string | undefined): string {
  try {
    return path === undefined ? "" : readFileSync(path, "utf8").trim();
  } catch {
    return "";
  }
}
