import { expect, it } from "vitest";

it("a regular expression in toMatchObject matches only a fitting string", () => {
  expect({ message: "disk full" }).toMatchObject({ message: /full/ });
  expect({ message: "timed out" }).not.toMatchObject({ message: /full/ });
  expect({ message: undefined }).not.toMatchObject({ message: /./ });
});

it("an object with only private fields equals only itself", () => {
  class Counter {
    #count = 0;
    next() {
      return ++this.#count;
    }
  }
  const counter = new Counter();
  expect([counter]).toEqual([counter]);
  expect([counter]).not.toEqual([new Counter()]);
  expect([{}, new Date(0), new Map()]).toEqual([{}, new Date(0), new Map()]);
});
