import { PassThrough } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";

/** A watch that has listed `objects`. `change` resolves once its reader has seen the pod. */
export function podWatch(objects: readonly object[] = []) {
  const events = new PassThrough({ objectMode: true });
  events.write({ type: "replaced", objects });
  const change = async (object: object): Promise<void> => {
    events.write({ type: "modified", object });
    await nextTurn();
  };
  return { watch: Object.assign(events, { stop: () => void events.end() }), change };
}
