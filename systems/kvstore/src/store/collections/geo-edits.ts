/** Commands that add geographic points to sorted sets. */
import { type Reply, SYNTAX_ERROR } from "../../reply.ts";
import type { Edit } from "../edit.ts";
import type { Keyspace } from "../keyspace.ts";
import { type Args, keyword, refusal } from "./arguments.ts";
import { pointsFrom, resultReply, runSearch, type SearchForm, storedScores } from "./geo-search.ts";
import { SORTED_SET_EDITS, storeSorted } from "./sorted-edits.ts";

const FLAGS = new Set(["NX", "XX", "CH"]);

/** GEOADD key [NX|XX] [CH] longitude latitude member [longitude latitude member ...] */
const add: Edit = (space, [key, ...words]) => {
  const first = words.findIndex((word) => !FLAGS.has(keyword(word)));
  const flags = words.slice(0, first < 0 ? words.length : first);
  const names = new Set(flags.map(keyword));
  const points = words.slice(flags.length);
  if (points.length % 3 !== 0 || (names.has("NX") && names.has("XX"))) throw refusal(SYNTAX_ERROR);
  return SORTED_SET_EDITS.zadd(space, [key as Buffer, ...flags, ...pointsFrom(points)]);
};

function search(space: Keyspace, args: Args, form: SearchForm, name: string, target?: Buffer, isV2?: boolean): Reply {
  const result = runSearch(space, args, { form, name, ...(target ? { target, isV2 } : { mayStore: true }) });
  const key = result.search.target?.key;
  if (!key) return resultReply(result);
  // The cells of a search may overlap.
  const found = storedScores(result);
  storeSorted(space, key, [...new Map(found.map((one) => [one.name.toString("latin1"), one])).values()]);
  return found.length;
}

export const GEO_EDITS = {
  geoadd: add,
  georadius: (space, args) => search(space, args, "radius", "georadius"),
  georadiusbymember: (space, args) => search(space, args, "member", "georadiusbymember"),
  geosearchstore: (space, [target, ...args], isV2) => search(space, args, "search", "geosearchstore", target, isV2),
} as const satisfies Record<string, Edit>;
