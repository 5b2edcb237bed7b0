/**
 * Replaces `Date` to simulate clock skew. Timers, `performance.now` and `process.hrtime` use monotonic clocks and stay
 * correct, as on a real machine.
 */
import { type ClockSkew, skewedTime } from "./pod-faults.ts";

export function wrapClock(skews: () => readonly ClockSkew[] | undefined): void {
  const RealDate = Date;
  const realNow = RealDate.now;
  const now = (): number => skewedTime(skews(), realNow());
  // Use a proxy, so that the prototype stays the same as that of dates which Node.js itself creates (`stat.mtime
  // instanceof Date`).
  const SkewedDate = new Proxy(RealDate, {
    construct: (target, args, newTarget): Date =>
      Reflect.construct(target, args.length === 0 ? [now()] : args, newTarget === SkewedDate ? target : newTarget),
    apply: () => new RealDate(now()).toString(),
  });
  RealDate.now = now;
  RealDate.prototype.constructor = SkewedDate;
  globalThis.Date = SkewedDate;
}
