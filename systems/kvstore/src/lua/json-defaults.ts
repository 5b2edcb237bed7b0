/** The settings of Lua's `cjson` library, and their defaults. */

export interface JsonSettings {
  readonly encodeDepth: number;
  readonly decodeDepth: number;
  /** How many significant digits are written of a number. */
  readonly digits: number;
  /**
   * What happens with NaN and infinity. False: an error. True: they are written as such. `null`: they are written as
   * null.
   */
  readonly invalidNumbers: boolean | "null";
  /** Whether a list with too many holes is written as an object. Otherwise it causes an error. */
  readonly isSparseObject: boolean;
  /**
   * A list that is longer than `safeLength` has too many holes if its length is more than this many times the number of
   * its items. 0: no limit.
   */
  readonly sparseRatio: number;
  readonly safeLength: number;
}

export const JSON_DEFAULTS: JsonSettings = {
  encodeDepth: 1000,
  decodeDepth: 1000,
  digits: 14,
  invalidNumbers: false,
  isSparseObject: false,
  sparseRatio: 2,
  safeLength: 10,
};
