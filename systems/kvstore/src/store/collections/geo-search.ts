/**
 * GEORADIUS and GEOSEARCH. `runSearch` parses the arguments. `findInShape` scans the geohash ranges that cover the
 * circle or box (geo.ts), and keeps the members inside it. `resultReply` or `storedScores` converts the result.
 */

import { type Reply, ReplyDouble, SYNTAX_ERROR } from "../../reply.ts";
import type { ReadableKeyspace } from "../keyspace.ts";
import { meteredCompare } from "../meter.ts";
import { type Args, at, decimal, integer, keyword, readOptions, refusal } from "./arguments.ts";
import { checkMemberCount, collectBounded } from "./bounds.ts";
import { cellsAround, distanceOf, isPoint, type Point, pointOf, rangesAround, scoreOfPoint } from "./geo.ts";
import { centreOf, isInPolygon, type Polygon, rangesCovering } from "./geo-polygon.ts";
import { readMembers } from "./members.ts";
import { scoreBytes, scoreIn } from "./scores.ts";
import { nameIn, readSortedSet, type ScoredMember } from "./sorted.ts";

const UNITS: Readonly<Record<string, number>> = { M: 1, KM: 1000, FT: 0.3048, MI: 1609.34 };

export function unitOf(word: Buffer | undefined): number {
  const metres = UNITS[keyword(word)];
  if (!metres) throw refusal("unsupported unit provided. please use M, KM, FT, MI");
  return metres;
}

function pointFrom(longitude: Buffer | undefined, latitude: Buffer | undefined): Point {
  const point = { longitude: decimal(longitude), latitude: decimal(latitude) };
  if (!isPoint(point))
    throw refusal(`invalid longitude,latitude pair ${point.longitude.toFixed(6)},${point.latitude.toFixed(6)}`);
  return point;
}

export const distanceReply = (distance: number): Reply => distance.toFixed(4);

export const pointReply = ({ longitude, latitude }: Point): Reply => [coordinate(longitude), coordinate(latitude)];

const coordinate = (value: number): ReplyDouble => new ReplyDouble(value.toFixed(17).replace(/\.?0+$/, ""));

/** The three forms of arguments: those of GEORADIUS, GEORADIUSBYMEMBER and GEOSEARCH. */
export type SearchForm = "radius" | "member" | "search";

interface Search {
  centre: Point | undefined;
  /** In metres. Zero with a polygon. */
  shape: { readonly radius?: number; readonly width: number; readonly height: number } | undefined;
  polygon?: Polygon;
  unit: number;
  order: "ASC" | "DESC" | undefined;
  count: number;
  isAny: boolean;
  target: { readonly key: Buffer; readonly byDistance: boolean } | undefined;
  readonly shown: Set<"distance" | "hash" | "point">;
}

interface FoundPoint extends ScoredMember {
  readonly point: Point;
  readonly distance: number;
}

export interface Result {
  readonly found: readonly FoundPoint[];
  readonly search: Search;
}

interface Form {
  readonly form: SearchForm;
  readonly name: string;
  /** The key into which GEOSEARCHSTORE stores. */
  readonly target?: Buffer;
  readonly mayStore?: boolean;
  /** GEOSEARCHSTORE takes BYPOLYGON only with this. */
  readonly isV2?: boolean | undefined;
}

export function runSearch(space: ReadableKeyspace, [key, ...args]: Args, form: Form): Result {
  const members = readMembers(space, key as Buffer, "zset");
  const search: Search = {
    centre: undefined,
    shape: undefined,
    unit: 1,
    order: undefined,
    count: 0,
    isAny: false,
    shown: new Set(),
    target: form.target && { key: form.target, byDistance: false },
  };
  let hasCentre = false;
  const setCentre = (centre: Point | undefined): void => {
    search.centre = centre;
    hasCentre = true;
  };
  const centreOnMember = (name: Buffer | undefined): void => {
    const score = members.get(name as Buffer);
    if (!score && members.size > 0) throw refusal("could not decode requested zset member");
    setCentre(score && pointOf(scoreIn(score)));
  };
  const setRadius = (radius: Buffer | undefined, unit: Buffer | undefined): void => {
    const value = decimal(radius, "need numeric radius");
    if (value < 0) throw refusal("radius cannot be negative");
    search.unit = unitOf(unit);
    search.shape = { radius: value * search.unit, width: 2 * value * search.unit, height: 2 * value * search.unit };
  };
  let words = args;
  if (form.form === "radius") {
    setCentre(pointFrom(args[0], args[1]));
    setRadius(args[2], args[3]);
    words = args.slice(4);
  } else if (form.form === "member") {
    centreOnMember(args[0]);
    if (members.size > 0) setRadius(args[1], args[2]);
    words = args.slice(3);
  } else if ((form.isV2 || !form.target) && polygonIndex(args) >= 0) {
    const start = polygonIndex(args);
    search.polygon = polygonFrom(args.slice(start + 1));
    search.shape = { width: 0, height: 0 };
    setCentre(centreOf(search.polygon));
    words = args.toSpliced(start, 2 + 2 * search.polygon.length);
  }
  readOptions(words, {
    WITHDIST: [0, () => search.shown.add("distance")],
    WITHHASH: [0, () => search.shown.add("hash")],
    WITHCOORD: [0, () => search.shown.add("point")],
    ASC: [0, () => (search.order = "ASC")],
    DESC: [0, () => (search.order = "DESC")],
    ANY: [0, () => (search.isAny = true)],
    COUNT: [1, (word) => (search.count = parseCount(word))],
    ...(form.mayStore && {
      STORE: [1, (target: Buffer) => (search.target = { key: target, byDistance: false })] as const,
      STOREDIST: [1, (target: Buffer) => (search.target = { key: target, byDistance: true })] as const,
    }),
    ...(form.target && {
      STOREDIST: [0, () => (search.target = { key: form.target as Buffer, byDistance: true })] as const,
    }),
    ...(form.form === "search" && {
      FROMMEMBER: [1, (name: Buffer) => onlyOnce(hasCentre, () => centreOnMember(name))] as const,
      FROMLONLAT: [2, (x: Buffer, y: Buffer) => onlyOnce(hasCentre, () => setCentre(pointFrom(x, y)))] as const,
      BYRADIUS: [2, (radius: Buffer, unit: Buffer) => onlyOnce(search.shape, () => setRadius(radius, unit))] as const,
      BYBOX: [
        3,
        (width: Buffer, height: Buffer, unit: Buffer) =>
          onlyOnce(search.shape, () => {
            const [w, h] = [decimal(width, "need numeric width"), decimal(height, "need numeric height")];
            if (w < 0 || h < 0) throw refusal("height or width cannot be negative");
            search.unit = unitOf(unit);
            search.shape = { width: w * search.unit, height: h * search.unit };
          }),
      ] as const,
    }),
  });
  checkOptions(search, hasCentre, form);
  return { search, found: search.centre && search.shape ? findInShape(space, key as Buffer, search) : [] };
}

/** Where BYPOLYGON is among the options, or -1. A member may have that name too. */
export const polygonIndex = (words: Args): number =>
  words.findIndex((word, i) => keyword(word) === "BYPOLYGON" && keyword(words[i - 1]) !== "FROMMEMBER");

/** Reads the number of vertices, then the longitude and latitude of each. */
function polygonFrom([number, ...words]: Args): Polygon {
  if (words.length === 0) throw refusal(SYNTAX_ERROR);
  const length = integer(number, "invalid number of vertices");
  if (length < 3 || 2 * length > words.length) throw refusal("GEOSEARCH BYPOLYGON must have at least 3 vertices");
  return Array.from({ length }, (_, i) => pointFrom(words[2 * i], words[2 * i + 1]));
}

function onlyOnce(earlierValue: unknown, take: () => void): void {
  if (earlierValue) throw refusal(SYNTAX_ERROR);
  take();
}

function parseCount(word: Buffer | undefined): number {
  const count = integer(word);
  if (count <= 0) throw refusal("COUNT must be > 0");
  return count;
}

function checkOptions(search: Search, hasCentre: boolean, { form, name, target }: Form): void {
  if (search.target && search.shown.size > 0)
    throw refusal(
      `${target ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS"} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`,
    );
  if (!hasCentre) throw refusal(`exactly one of FROMMEMBER or FROMLONLAT can be specified for ${name}`);
  if (form === "search" && !search.shape)
    throw refusal(`exactly one of BYRADIUS and BYBOX can be specified for ${name}`);
  if (search.isAny && search.count === 0) throw refusal("the ANY argument requires COUNT argument");
}

function findInShape(space: ReadableKeyspace, key: Buffer, search: Search): readonly FoundPoint[] {
  const { centre, shape, count, isAny } = search as Search & { centre: Point; shape: NonNullable<Search["shape"]> };
  const sorted = readSortedSet(space, key);
  const found: FoundPoint[] = [];
  const area = { halfHeight: shape.height / 2, halfWidth: shape.width / 2 };
  const { polygon } = search;
  let examined = 0;
  for (const [min, max] of polygon ? rangesCovering(polygon) : rangesAround(centre, area)) {
    for (const item of sorted.from(sorted.rankOf(scoreBytes(min)))) {
      const score = scoreIn(item);
      if (score >= max || (isAny && found.length >= count)) break;
      checkMemberCount(++examined);
      const point = pointOf(score);
      const distance = distanceOf(centre, point);
      if (polygon ? isInPolygon(polygon, point) : isInside(centre, point, distance, shape))
        found.push({ name: nameIn(item), score, point, distance });
    }
  }
  const order = search.order ?? (count > 0 && !isAny ? "ASC" : undefined);
  if (order)
    found.sort(meteredCompare((a, b) => (order === "ASC" ? a.distance - b.distance : b.distance - a.distance)));
  else if (!isAny && !polygon) {
    // No order was requested, so use the order in which Redis visits the geohash cells.
    const cellOf = cellsAround(centre, area, shape.radius ?? Math.hypot(area.halfHeight, area.halfWidth));
    found.sort(meteredCompare((a, b) => cellOf(a.score) - cellOf(b.score)));
  }
  return count > 0 ? found.slice(0, count) : found;
}

function isInside(centre: Point, point: Point, distance: number, shape: NonNullable<Search["shape"]>): boolean {
  if (shape.radius !== undefined) return distance <= shape.radius;
  const north = distanceOf({ longitude: 0, latitude: point.latitude }, { longitude: 0, latitude: centre.latitude });
  const east = distanceOf(point, { longitude: centre.longitude, latitude: point.latitude });
  return north <= shape.height / 2 && east <= shape.width / 2;
}

/** The reply to a search whose result is not stored. */
export function resultReply({ found, search: { shown, unit } }: Result): Reply {
  if (shown.size === 0) return collectBounded(found, ({ name }) => name);
  return collectBounded(found, ({ name, score, point, distance }) => {
    const parts: Reply[] = [name];
    if (shown.has("distance")) parts.push(distanceReply(distance / unit));
    if (shown.has("hash")) parts.push(score);
    if (shown.has("point")) parts.push(pointReply(point));
    return parts;
  });
}

/** The members and scores that a search stores. */
export const storedScores = ({ found, search }: Result): readonly ScoredMember[] =>
  found.map(({ name, score, distance }) => ({
    name,
    score: search.target?.byDistance ? distance / search.unit : score,
  }));

export const pointsFrom = (args: Args): Buffer[] => {
  const pairs: Buffer[] = [];
  for (let i = 0; i < args.length; i += 3)
    pairs.push(Buffer.from(String(scoreOfPoint(pointFrom(args[i], args[i + 1])))), at(args, i + 2));
  return pairs;
};
