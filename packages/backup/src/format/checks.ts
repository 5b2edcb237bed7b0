/** Checks of the fields of a JSON object that somebody else may have written. */

export type Check = (value: unknown) => boolean;

export const isText: Check = (value) => typeof value === "string";
export const isFlag: Check = (value) => typeof value === "boolean";
export const isCount: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
export const isTime: Check = (value) => isCount(value) && (value as number) < 1e15;
export const matches =
  (pattern: RegExp): Check =>
  (value) =>
    typeof value === "string" && pattern.test(value);
export const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);
export const listOf =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check);
export const shape =
  (checks: Record<string, Check>): Check =>
  (value) =>
    value instanceof Object && Object.entries(checks).every(([name, check]) => check(Reflect.get(value, name)));
export const isPosition = shape({ epoch: isCount, index: isCount });
export const isLocation: Check = (value) => value instanceof Object && Object.values(value).every(isText);
