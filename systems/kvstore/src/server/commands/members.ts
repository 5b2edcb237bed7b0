/** Shared parts of the commands that read hashes, sets and sorted sets. */
import { type Reply, ReplyPairs } from "../../reply.ts";
import { randomCount } from "../../store/collections/arguments.ts";
import { checkMemberCount, collectBounded } from "../../store/collections/bounds.ts";
import { readHash } from "../../store/collections/hash-reader.ts";
import { type CollectionType, headAt } from "../../store/collections/head.ts";
import { type Member, type ReadableMembers, readMembers } from "../../store/collections/members.ts";
import { pickRandom } from "../../store/collections/random.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { type Args, at, type ReadCommand } from "../command.ts";
import { BAD_CURSOR, isCursor, scanOptions } from "./scan-options.ts";

type ReadDefinition = Omit<ReadCommand, "kind" | "run" | "keys"> & {
  readonly run: (members: ReadableMembers, args: Args) => Reply;
};

const membersAt = (space: ReadableKeyspace, key: Buffer, kind: CollectionType): ReadableMembers =>
  kind === "hash" ? readHash(space, key) : readMembers(space, key, kind);

/** `run` receives the key's members and the arguments after the key. */
export const readCommandFor =
  (kind: CollectionType) =>
  ({ run, ...definition }: ReadDefinition): ReadCommand => ({
    ...definition,
    kind: "read",
    keys: [1, 1, 1],
    run: (space, args) => run(membersAt(space, at(args, 0), kind), args.slice(1)),
  });

type FormatMember = (member: Member) => readonly Reply[];

/** HSCAN, SSCAN or ZSCAN. `format` returns what the client sees of a member. */
export const scanCommand = (kind: CollectionType, name: string, format: FormatMember): ReadCommand => ({
  kind: "read",
  name,
  arity: -3,
  keys: [1, 1, 1],
  summary: "Iterates over the members with a cursor.",
  run: (space, args) => {
    const cursor = at(args, 1).toString("latin1");
    if (!isCursor(cursor)) return BAD_CURSOR;
    if (!headAt(space, at(args, 0), kind)) return ["0", []];
    const members = membersAt(space, at(args, 0), kind);
    const options = scanOptions(args.slice(2), kind);
    if (!("count" in options)) return options;
    const page = members.page(Number(cursor), options.count);
    const found = page.members.filter(([name]) => options.match?.matches(name.toString("latin1")) ?? true);
    const items: Reply[] = [];
    // `flatMap` would take longer than reading the members.
    for (const member of found)
      if (options.withValues) for (const item of format(member)) items.push(item);
      else items.push(member[0]);
    return [String(page.next), collectBounded(items)];
  },
});

/** HRANDFIELD and the like. The keyword `valuesOption` asks for values too, which `format` converts. */
export const randomMemberCommand = (
  kind: CollectionType,
  name: string,
  valuesOption?: string,
  format: (value: Buffer) => Reply = (value) => value,
): ReadCommand => ({
  kind: "read",
  name,
  arity: -2,
  keys: [1, 1, 1],
  summary: "Returns random members.",
  run: (space, [key, ...words]) => {
    const { count, withValues } = randomCount(words, valuesOption);
    const members = membersAt(space, key as Buffer, kind);
    if (count === undefined) return members.randomMember(Math.random())?.[0] ?? null;
    checkMemberCount(count < 0 ? -count : Math.min(count, members.size));
    const found = pickRandom(members, count, Math.random);
    return withValues
      ? new ReplyPairs(collectBounded(found, ([name, value]) => [name, format(value)] as const))
      : collectBounded(found, ([name]) => name);
  },
});
