/** Splits results into pages, with CometBFT's page sizes and error messages. */
import { MezoError } from "../../errors.ts";

const DEFAULT_PAGE_SIZE = 30;
const MAX_PAGE_SIZE = 100;

export interface Paging {
  readonly page?: number;
  readonly per_page?: number;
}

export const pageSize = (requested: number | undefined): number =>
  requested === undefined || requested < 1 ? DEFAULT_PAGE_SIZE : Math.min(requested, MAX_PAGE_SIZE);

/** Throws MezoError `usage` if the page does not exist. */
export function pageOf<T>(items: readonly T[], { page = 1, per_page }: Paging): readonly T[] {
  const size = pageSize(per_page);
  const pages = Math.max(1, Math.ceil(items.length / size));
  if (page < 1 || page > pages)
    throw new MezoError("usage", `page should be within [1, ${pages}] range, given ${page}`);
  return items.slice((page - 1) * size, page * size);
}

/** Throws MezoError `usage` if `order` is not valid. */
export function inOrder<T>(items: readonly T[], order: string | undefined, defaultOrder: "asc" | "desc"): readonly T[] {
  const direction = order || defaultOrder;
  if (direction !== "asc" && direction !== "desc")
    throw new MezoError("usage", "expected order_by to be either `asc` or `desc` or empty");
  return direction === "asc" ? items : items.toReversed();
}

/** The maximum size of the blocks and transactions in an answer, in bytes. */
const MAX_PAGE_BYTES = 32 << 20;

/** Creates the items one by one. Throws MezoError `usage` if they exceed the maximum size. */
export async function withinBounds<T, R>(
  items: readonly T[],
  make: (item: T) => Promise<{ readonly item: R; readonly bytes: number } | undefined>,
): Promise<readonly R[]> {
  const results: R[] = [];
  let bytes = 0;
  for (const item of items) {
    const next = await make(item);
    if (!next) continue;
    bytes += next.bytes;
    if (bytes > MAX_PAGE_BYTES)
      throw new MezoError("usage", `the answer would be too long: ask for fewer with per_page`);
    results.push(next.item);
  }
  return results;
}
