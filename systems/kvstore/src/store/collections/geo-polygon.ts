/** The polygons of GEOSEARCH. As in Valkey, their edges are straight lines on a map of longitudes and latitudes. */
import { chargeSteps } from "../meter.ts";
import { type Point, RADIANS, rangesWithin, type ScoreRange } from "./geo.ts";

export type Polygon = readonly Point[];

const EDGES_PER_STEP = 50;

/** The mean direction of the vertices from the middle of the earth. Distances count from here. */
export function centreOf(polygon: Polygon): Point {
  let [x, y, z] = [0, 0, 0];
  for (const { longitude, latitude } of polygon) {
    x += Math.cos(latitude * RADIANS) * Math.cos(longitude * RADIANS);
    y += Math.cos(latitude * RADIANS) * Math.sin(longitude * RADIANS);
    z += Math.sin(latitude * RADIANS);
  }
  return { longitude: Math.atan2(y, x) / RADIANS, latitude: Math.atan2(z, Math.sqrt(x * x + y * y)) / RADIANS };
}

export function rangesCovering(polygon: Polygon): ScoreRange[] {
  const corner = (pick: typeof Math.min): Point =>
    polygon.reduce((a, b) => ({ longitude: pick(a.longitude, b.longitude), latitude: pick(a.latitude, b.latitude) }));
  return rangesWithin(corner(Math.min), corner(Math.max));
}

/** A point is inside if the way east from it crosses an odd number of edges. */
export function isInPolygon(polygon: Polygon, { longitude, latitude }: Point): boolean {
  chargeSteps(polygon.length / EDGES_PER_STEP);
  const crossed = polygon.filter((from, i) => {
    const to = polygon.at(i - 1) as Point;
    if (from.latitude > latitude === to.latitude > latitude) return false;
    const share = (latitude - from.latitude) / (to.latitude - from.latitude);
    return longitude < from.longitude + share * (to.longitude - from.longitude);
  });
  return crossed.length % 2 === 1;
}
