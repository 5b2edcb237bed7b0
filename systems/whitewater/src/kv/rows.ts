import { type LazyList, mapLazily } from "../proto/chunked.ts";
import { withoutValue } from "../store/range.ts";
import type { RangeResult } from "../store/results.ts";
import type { KeyValue } from "./types.ts";

/** The key-value pairs of a range result, without their values if the client asked for keys only. */
export const rowsOf = ({ kvs, mustOmitValues }: RangeResult): LazyList<KeyValue> =>
  mustOmitValues === true ? mapLazily(kvs, withoutValue) : kvs;
