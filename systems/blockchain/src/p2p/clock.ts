/** Two clocks: a monotonic one for waiting, and the wall clock for what people and other nodes see. */
export interface NetClock {
  /** Milliseconds from an arbitrary start. */
  now(): number;
  /** Milliseconds since 1970. */
  wall(): number;
  /** Whether the time was set manually. A jump in it is then intended. */
  readonly isSet?: boolean;
}

export const systemNetClock: NetClock = { now: () => performance.now(), wall: () => Date.now() };
