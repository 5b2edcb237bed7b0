/** Names what won't work, before a migration begins. */

import { messageOf } from "../../errors.ts";
import { printableName } from "../../rdb/format.ts";
import { problemOf } from "../../rdb/limits.ts";
import { elementsOf } from "../../rdb/reader.ts";
import type { KeyName, RdbElement, Unsupported } from "../../rdb/types.ts";
import { unlessRefused } from "../../redis/queries.ts";
import { ReplicaLink } from "../../redis/replica-link.ts";
import { batchesOf, countKeysOn, scanKeys, sourceNode } from "../compare/keyspace.ts";
import { libraryProblems, nodesOf, readDigests, readTraits } from "../compare/sides.ts";
import { Exclusions } from "../exclusions.ts";
import { keyIdOf } from "../key-id.ts";
import { elementsOfKey } from "../keys/copy-key.ts";
import {
  type Addresses,
  type OpenPrimary,
  openSourceSide,
  openStoreSide,
  type SourceSide,
  type StoreSide,
} from "../sides.ts";
import type { SourcePrimary } from "../source.ts";
import { readDatabases } from "../source-info.ts";
import { readFacts, whyNoReplication, whyNoScan } from "./facts.ts";
import { type Finding, findingsOf } from "./rules.ts";

export interface CheckOptions extends Addresses {
  /** Leaves out the keys, for which each primary forks and sends a dump, or is scanned. */
  readonly isQuick?: boolean | undefined;
  /** Patterns of keys to leave out. Default: those of the migration that is under way. */
  readonly exclude?: readonly string[] | undefined;
  readonly onProgress?: (keys: number) => void;
}

export interface CheckResult {
  /** Such as `Valkey 9.1.0`. */
  readonly server: string;
  readonly primaries: number;
  /** Undefined if the source does not tell. */
  readonly keys: number | undefined;
  readonly areKeysChecked: boolean;
  readonly findings: readonly Finding[];
}

const MAX_LISTED = 100;
const REHEARSED_KEYS = 100;

export async function check(options: CheckOptions): Promise<CheckResult> {
  await using source = await openSourceSide(options.source);
  await using store = await openStoreSide(options.target);
  const facts = await readFacts(source, store);
  const findings = findingsOf(facts);
  const canReplicate = facts.primaries.every(({ forbidden }) => !whyNoReplication(forbidden));
  const canScan = facts.primaries.every(({ forbidden }) => !whyNoScan(forbidden));
  const { record } = await store.first.status();
  const exclusions =
    options.exclude || record?.phase !== "importing" ? new Exclusions(options.exclude) : Exclusions.of(record);
  const problems = canScan && !canReplicate ? await rehearseReads(source, store, exclusions) : [];
  findings.push(...problems);
  const areKeysChecked =
    (canReplicate || canScan) && !options.isQuick && !problems.some(({ level }) => level === "error");
  const content = canReplicate ? elementsInDumps(source.primaries) : elementsByScan(source.primaries, exclusions);
  if (areKeysChecked) findings.push(...(await checkKeys(content, facts.maxWordBytes, exclusions, options.onProgress)));
  const { valkey_version: valkey, redis_version: redis } = facts.primaries[0]?.info ?? {};
  return {
    server: valkey ? `Valkey ${valkey}` : `Redis ${redis ?? "of an unknown version"}`,
    primaries: facts.primaries.length,
    keys: await countKeys(source.primaries).catch(unlessRefused),
    areKeysChecked,
    findings,
  };
}

async function countKeys(primaries: readonly OpenPrimary[]): Promise<number> {
  let count = 0;
  for (const primary of primaries)
    for (const database of await readDatabases(primary.client))
      count += await countKeysOn(sourceNode(primary, database));
  return count;
}

/** Reads the libraries and a few keys of each database, as the cutover will. */
async function rehearseReads(source: SourceSide, store: StoreSide, exclusions: Exclusions): Promise<Finding[]> {
  const [traits, { errors, warnings }] = [await readTraits(source, exclusions), await libraryProblems(source)];
  try {
    for (const primary of source.primaries)
      for (const database of await readDatabases(primary.client)) {
        const page: readonly Buffer[] =
          (await scanKeys([sourceNode(primary, database)], exclusions).next()).value ?? [];
        const sides = { ...nodesOf(source, store, database), ...traits };
        const [{ keys = [], isLarge = false } = {}] = await batchesOf(sides.source, page.slice(0, REHEARSED_KEYS));
        await readDigests(sides, "source", keys, { isLarge });
      }
  } catch (error) {
    await unlessRefused(error);
    errors.push(`${messageOf(error)}. Allow that for the source's user, or load a snapshot with kvstore restore.`);
  }
  const as = (level: Finding["level"]) => (message: string) => ({ level, topic: "cutover", message });
  return [...errors.map(as("error")), ...warnings.map(as("warning"))];
}

async function* elementsInDumps(primaries: readonly SourcePrimary[]): AsyncGenerator<readonly RdbElement[]> {
  for (const { node, namedReplica } of primaries) {
    using link = await ReplicaLink.open(namedReplica ?? node);
    await link.psync();
    yield* elementsOf(link.dump());
  }
}

async function* elementsByScan(
  primaries: readonly OpenPrimary[],
  exclusions: Exclusions,
): AsyncGenerator<Iterable<RdbElement>> {
  for (const primary of primaries) {
    for (const database of await readDatabases(primary.client))
      for await (const page of scanKeys([sourceNode(primary, database)], exclusions))
        for await (const { keys } of primary.reader.read(page.map((key) => keyIdOf(database, key))))
          yield* keys.map(elementsOfKey);
  }
}

async function checkKeys(
  content: AsyncIterable<Iterable<RdbElement>>,
  maxWordBytes: number,
  exclusions: Exclusions,
  onProgress: CheckOptions["onProgress"],
) {
  // A rule reports databases, once for all their keys.
  const limits = { maxWordBytes, databases: Number.POSITIVE_INFINITY };
  const findings: Finding[] = [];
  const counts = { keys: 0, error: 0, warning: 0 };
  let key: KeyName | undefined;
  const checkElement = (element: RdbElement): void => {
    if (element.kind === "key")
      [key, counts.keys] = [exclusions.keeps(element.key) ? element : undefined, counts.keys + 1];
    const problem = problemOf(element, limits);
    const finding = problem && findingOf(problem, key);
    if (finding && ++counts[finding.level] <= MAX_LISTED) findings.push(finding);
    // One error is enough for a key.
    if (problem?.scope === "key") key = undefined;
  };
  for await (const elements of content) {
    for (const element of elements) checkElement(element);
    onProgress?.(counts.keys);
  }
  for (const level of ["error", "warning"] as const)
    if (counts[level] > MAX_LISTED)
      findings.push({ level, topic: "data", message: `And ${counts[level] - MAX_LISTED} more.` });
  return findings;
}

function findingOf({ scope, reason }: Unsupported, name: KeyName | undefined): Finding | undefined {
  const key = name && `The key ${printableName(name.key)}${name.database > 0 ? ` of database ${name.database}` : ""}`;
  const subject = scope === "dump" ? "The source" : key;
  if (!subject) return undefined;
  if (scope === "key")
    return { level: "error", topic: "data", message: `${subject} ${reason}. --exclude leaves keys out.` };
  return { level: "warning", topic: "data", message: `${subject} ${reason}. The migration needs --skip-unsupported.` };
}
