/**
 * Encodes positions as geohash scores: the bits of longitude and latitude alternate, 26 of each, so nearby positions
 * often have nearby scores. `steps` is a precision in bits per axis, which divides the map into a grid of cells. Ranges
 * and constants are those of Redis, because its data and answers depend on them.
 */
const STEPS = 26;
export const LATITUDES = { min: -85.05112878, max: 85.05112878 };
export const LONGITUDES = { min: -180, max: 180 };
const EARTH_RADIUS_M = 6372797.560856;
export const RADIANS = Math.PI / 180;

export interface Point {
  readonly longitude: number;
  readonly latitude: number;
}

type Scale = typeof LATITUDES;

export const isPoint = ({ longitude, latitude }: Point): boolean =>
  longitude >= LONGITUDES.min && longitude <= LONGITUDES.max && latitude >= LATITUDES.min && latitude <= LATITUDES.max;

/** The index of the cell that has the value, when the scale is divided into 2^steps equal cells. */
const cellOf = (value: number, { min, max }: Scale, steps: number): number =>
  Math.floor(((value - min) / (max - min)) * (1 << steps));

/** Interleaves the bits of the latitude's and the longitude's cell, the longitude's first. */
function interleave(latitude: number, longitude: number, steps: number): number {
  let bits = 0;
  for (let i = steps - 1; i >= 0; i--) bits = bits * 4 + ((longitude >> i) & 1) * 2 + ((latitude >> i) & 1);
  return bits;
}

export const scoreOfPoint = ({ longitude, latitude }: Point): number =>
  interleave(cellOf(latitude, LATITUDES, STEPS), cellOf(longitude, LONGITUDES, STEPS), STEPS);

/** The middle of the cell that the score denotes. */
export function pointOf(score: number): Point {
  const bits = Math.trunc(Math.abs(score));
  // Bit operations take 32 bits, so the score is read in two halves.
  const high = Math.floor(bits / (1 << STEPS));
  const latitude = Number.isFinite(bits) ? (evenBits(high) << (STEPS / 2)) | evenBits(bits) : Number.NaN;
  const longitude = Number.isFinite(bits) ? (evenBits(high >> 1) << (STEPS / 2)) | evenBits(bits >> 1) : Number.NaN;
  return { longitude: middleOf(longitude, LONGITUDES), latitude: middleOf(latitude, LATITUDES) };
}

/** Every second one of the lowest `STEPS` bits. */
function evenBits(bits: number): number {
  let even = 0;
  for (let i = 0; i < STEPS / 2; i++) even |= ((bits >> (2 * i)) & 1) << i;
  return even;
}

function middleOf(cell: number, { min, max }: Scale): number {
  const edge = (index: number): number => min + (index / (1 << STEPS)) * (max - min);
  return Math.min(max, Math.max(min, (edge(cell) + edge(cell + 1)) / 2));
}

/** The great-circle distance in metres. */
export function distanceOf(a: Point, b: Point): number {
  const v = Math.sin((b.longitude * RADIANS - a.longitude * RADIANS) / 2);
  if (v === 0) return EARTH_RADIUS_M * Math.abs(b.latitude * RADIANS - a.latitude * RADIANS);
  const u = Math.sin((b.latitude * RADIANS - a.latitude * RADIANS) / 2);
  const square = u * u + Math.cos(a.latitude * RADIANS) * Math.cos(b.latitude * RADIANS) * v * v;
  return 2 * EARTH_RADIUS_M * Math.asin(Math.sqrt(square));
}

const ALPHABET = "0123456789bcdefghjkmnpqrstuvwxyz";

/** The standard geohash, whose latitudes reach from pole to pole. The 11th character has no bits left, so it is 0. */
export function geohashOf({ longitude, latitude }: Point): string {
  const whole = { min: -90, max: 90 };
  const bits = interleave(cellOf(latitude, whole, STEPS), cellOf(longitude, LONGITUDES, STEPS), STEPS);
  let text = "0";
  for (let rest = Math.floor(bits / 4); text.length < 11; rest = Math.floor(rest / 32))
    text = ALPHABET[rest & 31] + text;
  return text;
}

/** In metres. */
export interface Area {
  readonly halfHeight: number;
  readonly halfWidth: number;
}

/** A range of scores: `from` inclusive, `to` exclusive. */
export type ScoreRange = readonly [from: number, to: number];

/** The maximum number of cells along one side of the searched area. */
const MAX_SIDE = 4;

/** Score ranges, in ascending order, that cover all points in the area. They also contain points outside of it. */
export function rangesAround(centre: Point, { halfHeight, halfWidth }: Area): ScoreRange[] {
  const height = halfHeight / EARTH_RADIUS_M / RADIANS;
  const [south, north] = [centre.latitude - height, centre.latitude + height];
  const farthest = Math.max(Math.abs(south), Math.abs(north));
  // An area that reaches a pole covers all longitudes.
  const sine =
    farthest >= 90 ? 1 : Math.sin(Math.min(Math.PI / 2, halfWidth / EARTH_RADIUS_M / 2)) / Math.cos(farthest * RADIANS);
  const width = sine >= 1 ? 180 : (2 * Math.asin(sine)) / RADIANS;
  return rangesWithin(
    { longitude: centre.longitude - width, latitude: south },
    { longitude: centre.longitude + width, latitude: north },
  );
}

/** Like `rangesAround`, for the box with these corners. */
export function rangesWithin(southWest: Point, northEast: Point): ScoreRange[] {
  for (let steps = STEPS; ; steps--) {
    const low = cellOf(clamp(southWest.latitude), LATITUDES, steps);
    const high = cellOf(clamp(northEast.latitude), LATITUDES, steps);
    const west = cellOf(southWest.longitude, LONGITUDES, steps);
    const east = cellOf(northEast.longitude, LONGITUDES, steps);
    if (steps > 0 && (high - low >= MAX_SIDE || east - west >= MAX_SIDE)) continue;
    const cells = new Set<number>();
    for (let row = low; row <= Math.min(high, (1 << steps) - 1); row++)
      for (let column = west; column <= east; column++)
        cells.add(interleave(row, ((column % (1 << steps)) + (1 << steps)) % (1 << steps), steps));
    const scale = 4 ** (STEPS - steps);
    const sorted = [...cells].sort((a, b) => a - b);
    // Each range costs a search, so consecutive cells share one.
    const ends = sorted.filter((cell) => !cells.has(cell + 1));
    return sorted
      .filter((cell) => !cells.has(cell - 1))
      .map((cell, i) => [cell * scale, ((ends[i] as number) + 1) * scale]);
  }
}

/** Redis' order of the 3 x 3 cells: the centre, then north, south, east and west, then the corners. */
const NEIGHBOUR_OFFSETS: readonly (readonly [up: number, right: number])[] = [
  ...([
    [0, 0],
    [1, 0],
    [-1, 0],
    [0, 1],
    [0, -1],
  ] as const),
  ...([
    [1, 1],
    [1, -1],
    [-1, 1],
    [-1, -1],
  ] as const),
];
const HALF_WORLD_M = 20037726.37;

/** Returns a function that ranks a score's cell in the order in which Redis visits cells and returns members. */
export function cellsAround(centre: Point, area: Area, radius: number): (score: number) => number {
  const steps = stepsFor(centre, area, radius);
  const [row, column] = [
    cellOf(centre.latitude, LATITUDES, steps),
    cellOf(centre.longitude, LONGITUDES, steps),
  ] as const;
  const side = 1 << steps;
  const cells = NEIGHBOUR_OFFSETS.map(([up, right]) =>
    interleave((row + up + side) % side, (column + right + side) % side, steps),
  );
  const scale = 4 ** (STEPS - steps);
  // `>>> 0` turns -1 into a huge number, so that scores outside of these cells come last.
  return (score) => cells.indexOf(Math.floor(score / scale)) >>> 0;
}

/** The geohash precision at which 3 x 3 cells cover the area, estimated from the radius as Redis does. */
function stepsFor(centre: Point, { halfHeight, halfWidth }: Area, radius: number): number {
  const doublings = radius > 0 ? Math.max(0, Math.ceil(Math.log2(HALF_WORLD_M / radius))) : STEPS + 1;
  const latitude = Math.abs(centre.latitude);
  const steps = Math.min(STEPS, Math.max(1, doublings - 1 - (latitude > 66 ? 1 : 0) - (latitude > 80 ? 1 : 0)));
  const height = halfHeight / EARTH_RADIUS_M / RADIANS;
  const width = halfWidth / EARTH_RADIUS_M / RADIANS / Math.cos((latitude + height) * RADIANS);
  const isCovered = (value: number, by: number, scale: Scale): boolean => {
    const cell = cellOf(value, scale, steps);
    const edge = (index: number): number => scale.min + (index / (1 << steps)) * (scale.max - scale.min);
    return edge(cell - 1) <= value - by && edge(cell + 2) >= value + by;
  };
  const isEnough = isCovered(centre.latitude, height, LATITUDES) && isCovered(centre.longitude, width, LONGITUDES);
  return isEnough ? steps : Math.max(1, steps - 1);
}

const clamp = (latitude: number): number => Math.min(LATITUDES.max, Math.max(LATITUDES.min, latitude));
