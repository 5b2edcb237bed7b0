/** Shortens the answers in an anomaly's evidence, and keeps the places that prove it. Pure. */
import type { Finding } from "./anomalies/anomaly.ts";

const MAX_WHOLE_LIST = 4;
const MAX_NAMED_PLACES = 3;
const MAX_LENGTH = 400;

type List = readonly unknown[];

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;
const textOf = (value: unknown): string =>
  JSON.stringify(value, (_, each: unknown) => (typeof each === "bigint" ? String(each) : each)) ?? "";

/** A list of lists, such as a transaction's reads, is not cut: its items are. Tuples such as events count as items. */
const isFlat = (list: List): boolean =>
  !list.some((item) => Array.isArray(item) && (item.length > MAX_WHOLE_LIST || item.length === 0));

function listsIn(value: unknown): List[] {
  if (Array.isArray(value) && isFlat(value)) return [value];
  return isObject(value) ? Object.values(value).flatMap(listsIn) : [];
}

/** Where the list first differs from each other version of it, which is a list that shares an item with it. */
function differences(list: List, others: readonly (readonly string[])[]): number[] {
  const texts = list.map(textOf);
  const items = new Set(texts);
  const places = others
    .filter((other) => other.some((item) => items.has(item)))
    .map((other) => texts.findIndex((item, n) => item !== other[n]));
  return [...new Set(places.filter((at) => at >= 0))].sort((a, b) => a - b).slice(0, 2);
}

/** Where a number that the sentence names is, or would be in a list that rises there. */
function namedPlaces(list: List, numbers: readonly number[]): number[] {
  const leading = list.map((item) => Number([item].flat()[0]));
  const placeOf = (number: number): number =>
    leading.includes(number)
      ? leading.indexOf(number)
      : leading.findIndex((each, n) => each > number && (leading[n - 1] ?? Infinity) < number);
  const repeats = numbers.map((number) => leading.lastIndexOf(number));
  return [...new Set([...numbers.map(placeOf), ...repeats])].filter((at) => at >= 0).slice(0, MAX_NAMED_PLACES);
}

/** Returns the function that shortens the output of one of the finding's operations. */
export function briefAnswers({ sentence, operations }: Finding): (output: unknown) => string {
  const numbers = (sentence.match(/(?<![\w-])\d+\b/g) ?? []).map(Number);
  const others = operations.flatMap(({ output }) => listsIn(output)).map((list) => list.map(textOf));
  const shorten = (value: unknown): unknown => {
    if (!isObject(value)) return value;
    if (!Array.isArray(value)) return Object.fromEntries(Object.entries(value).map(([k, each]) => [k, shorten(each)]));
    if (!isFlat(value)) return withoutRepeats(value).map(shorten);
    if (value.length <= MAX_WHOLE_LIST) return value;
    const places = [...differences(value, others), ...namedPlaces(value, numbers), value.length - 1];
    const isKept = (n: number): boolean => places.some((at) => Math.abs(at - n) <= 1);
    return value.flatMap((item, n) => (isKept(n) ? [item] : n === 0 || isKept(n - 1) ? ["..."] : []));
  };
  return (output) => {
    const text = textOf(shorten(output))
      .replaceAll('"', "")
      .replace(/^\{(.*)\}$/, "$1");
    return text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}...` : text;
  };
}

/** A long transaction reads each list several times. `=1` stands for the same as the first item. */
function withoutRepeats(lists: List): List {
  const texts = lists.map(textOf);
  return lists.map((list, n) => {
    const first = texts.indexOf(texts[n] as string);
    return first < n && Array.isArray(list) && list.length > MAX_WHOLE_LIST ? `=${first + 1}` : list;
  });
}
