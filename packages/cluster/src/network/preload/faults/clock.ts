/**
 * A `Date` that can be wrong. Timers, `performance.now` and `process.hrtime` use monotonic clocks and stay correct, as
 * on a real machine.
 */
import { type ClockSkew, skewedTime } from "./pod-faults.ts";

export function wrapClock(skews: () => readonly ClockSkew[] | undefined): void {
  const Right = Date;
  const rightNow = Right.now;
  const now = (): number => skewedTime(skews(), rightNow());
  // Use a proxy, so that the prototype stays the same as that of dates which Node.js itself creates (`stat.mtime
  // instanceof Date`).
  const Wrong = new Proxy(Right, {
    construct: (target, args, made): Date =>
      Reflect.construct(target, args.length === 0 ? [now()] : args, made === Wrong ? target : made),
    apply: () => new Right(now()).toString(),
  });
  Right.now = now;
  Right.prototype.constructor = Wrong;
  globalThis.Date = Wrong;
}
