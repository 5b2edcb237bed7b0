import { type List, mapped } from "../proto/pieces.ts";
import { withoutValue } from "../store/range.ts";
import type { RangeResult } from "../store/results.ts";
import type { KeyValue } from "./types.ts";

/** The rows of a result as its client must get them. */
export const rowsOf = ({ kvs, hidesValues }: RangeResult): List<KeyValue> =>
  hidesValues === true ? mapped(kvs, withoutValue) : kvs;
