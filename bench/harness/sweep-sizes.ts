import { fixed } from "./report.ts";
import { SIZES } from "./sweep.ts";

/** The three sizes of a suite's data, as numbers and as headings. `scale` leaves the small one as it is. */
export function sizesOf({ small, usual, unit }: { small: number; usual: number; unit: string }, scale: number) {
  const scaled = Math.max(small, Math.round(usual * scale));
  const counts = { small, usual: scaled, tenfold: 10 * scaled };
  return { counts, sizes: Object.fromEntries(SIZES.map((size) => [size, `${fixed(counts[size])} ${unit}`])) };
}
