/** Redis' geospatial commands, such as GEOADD and GEOSEARCH. */
import { NULL_ARRAY, type Reply, SYNTAX_ERROR } from "../../reply.ts";
import { refusal } from "../../store/collections/arguments.ts";
import { distanceOf, geohashOf, LATITUDES, LONGITUDES, type Point, pointOf } from "../../store/collections/geo.ts";
import {
  distanceReply,
  pointReply,
  polygonIndex,
  resultReply,
  runSearch,
  type SearchForm,
  unitOf,
} from "../../store/collections/geo-search.ts";
import { type ReadableMembers, readMembers } from "../../store/collections/members.ts";
import { parseDecimal, scoreIn } from "../../store/collections/scores.ts";
import { type Args, at, type ReadCommand, readCommand } from "../command.ts";
import type { Command } from "../session/command.ts";
import { edit, keysAfterOptions, readOnlyUnless } from "./edits.ts";
import { readCommandFor } from "./members.ts";

const read = readCommandFor("zset");

function pointOfMember(set: ReadableMembers, name: Buffer | undefined): Point | undefined {
  const score = set.get(name as Buffer);
  return score && pointOf(scoreIn(score));
}

const search = (name: string, arity: number, form: SearchForm): ReadCommand => ({
  kind: "read",
  name,
  arity,
  keys: [1, 1, 1],
  summary: "Returns the members in an area.",
  run: (space, args) => resultReply(runSearch(space, args, { form, name })),
});

const STORE_OPTIONS = ["STORE", "STOREDIST"];

const radius = (name: string, arity: number, form: SearchForm, summary: string): readonly Command[] => {
  const read = search(`${name}_ro`, arity, form);
  return [
    edit({
      name,
      arity,
      flags: ["touch"],
      // The options begin after the required arguments, whose number follows from the negative arity.
      keysIn: keysAfterOptions(STORE_OPTIONS, -arity - 1),
      summary,
      asRead: readOnlyUnless(STORE_OPTIONS, read),
    }),
    read,
  ];
};

/** Far less than a cell's side, and far more than a rounding error. */
const EDGE_MARGIN_DEGREES = 1e-9;

/**
 * Moves GEOADD's points from the map's northern and eastern edge into the last cell. The store would wrap them to the
 * opposite edge, and must keep doing so, because all versions must get the same data from a log.
 */
function withinEdges(args: Args): Args {
  const first = args.findIndex((word, i) => i > 0 && parseDecimal(word) !== undefined);
  return args.map((word, i) => {
    const scale = first > 0 && i >= first && [LONGITUDES, LATITUDES][(i - first) % 3];
    if (!scale) return word;
    const value = parseDecimal(word) ?? 0;
    const inside = scale.max - EDGE_MARGIN_DEGREES;
    return value > inside && value <= scale.max ? Buffer.from(String(inside)) : word;
  });
}

export const GEO_COMMANDS: readonly Command[] = [
  edit({
    name: "geoadd",
    arity: -5,
    prepare: withinEdges,
    summary: "Adds members with their coordinates, or moves them.",
  }),
  ...radius("georadius", -6, "radius", "Returns the members around a place, or stores them."),
  ...radius("georadiusbymember", -5, "member", "Returns the members around another, or stores them."),
  edit({
    name: "geosearchstore",
    arity: -8,
    flags: ["touch"],
    keys: [1, 2, 1],
    summary: "Stores the members in an area.",
    needsV2: (args) => polygonIndex(args.slice(2)) >= 0,
  }),
  search("geosearch", -7, "search"),
  read({
    name: "geopos",
    arity: -2,
    summary: "Returns longitudes and latitudes.",
    run: (set, names) =>
      names.map((name): Reply => {
        const point = pointOfMember(set, name);
        return point ? pointReply(point) : NULL_ARRAY;
      }),
  }),
  read({
    name: "geohash",
    arity: -2,
    summary: "Returns geohashes.",
    run: (set, names) =>
      names.map((name) => {
        const point = pointOfMember(set, name);
        return point ? geohashOf(point) : null;
      }),
  }),
  readCommand({
    name: "geodist",
    arity: -4,
    summary: "Returns the distance between two members.",
    run: (space, args) => {
      if (args.length > 4) throw refusal(SYNTAX_ERROR);
      const unit = args[3] ? unitOf(args[3]) : 1;
      const set = readMembers(space, at(args, 0), "zset");
      const [from, to] = [pointOfMember(set, args[1]), pointOfMember(set, args[2])];
      return from && to ? distanceReply(distanceOf(from, to) / unit) : null;
    },
  }),
];
