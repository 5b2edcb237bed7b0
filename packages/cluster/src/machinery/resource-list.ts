/** Lists of resources with their quantities, such as `{ cpu: "500m", pods: "3" }`. */
import { formatQuantity, parseQuantity } from "./quantity.ts";

export type ResourceList = Readonly<Record<string, string>>;

const isBinary = (quantity: string): boolean => /i$/.test(quantity);

/** The sum is formatted like `a`, or like `b` if `a` is zero. */
function addQuantities(a: string, b: string): string {
  const first = parseQuantity(a) ? a : b;
  return formatQuantity((parseQuantity(a) ?? 0n) + (parseQuantity(b) ?? 0n), isBinary(first) ? "binary" : "decimal");
}

/** The difference is formatted like `a`. */
export const subtractQuantities = (a: string, b: string): string =>
  formatQuantity((parseQuantity(a) ?? 0n) - (parseQuantity(b) ?? 0n), isBinary(a) ? "binary" : "decimal");

export const isGreater = (a: string, b: string): boolean => (parseQuantity(a) ?? 0n) > (parseQuantity(b) ?? 0n);

export function add(a: ResourceList, b: ResourceList): ResourceList {
  const sum: Record<string, string> = { ...a };
  for (const [name, quantity] of Object.entries(b)) sum[name] = addQuantities(sum[name] ?? "0", quantity);
  return sum;
}

/** The larger quantity for each name. */
export function max(a: ResourceList, b: ResourceList): ResourceList {
  const maxima: Record<string, string> = { ...a };
  for (const [name, quantity] of Object.entries(b))
    if (isGreater(quantity, maxima[name] ?? "0")) maxima[name] = quantity;
  return maxima;
}

export const pick = (amounts: ResourceList, names: readonly string[]): ResourceList =>
  Object.fromEntries(Object.entries(amounts).filter(([name]) => names.includes(name)));

/** Formats amounts as refusals print them: `cpu=500m,pods=3`. */
export const formatResourceList = (amounts: ResourceList): string =>
  Object.keys(amounts)
    .sort()
    .map((name) => `${name}=${amounts[name]}`)
    .join(",");
