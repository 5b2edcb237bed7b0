import { onTestFinished } from "vitest";
import { openStateStore } from "../../src/index.ts";

/** A store that is closed when the test ends. */
export function opened(options) {
  const store = openStateStore(options);
  onTestFinished(() => store.close());
  return store;
}
