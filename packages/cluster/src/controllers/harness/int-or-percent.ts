/** The value of an `IntOrString`. A percentage is taken of `total` and rounded up or down; an absent value is 0. */
export function resolveIntOrPercent(value: string | number | undefined, total: number, round: "up" | "down"): number {
  if (value === undefined) return 0;
  if (typeof value === "number") return value;
  if (!value.endsWith("%")) return Number.parseInt(value, 10);
  const share = (Number.parseInt(value, 10) * total) / 100;
  return round === "up" ? Math.ceil(share) : Math.floor(share);
}
