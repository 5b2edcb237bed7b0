import { expect, it } from "vitest";
import { openFaults } from "../../src/faults/faults.ts";
import { StatusError } from "../../src/machinery/errors.ts";
import type { Registry } from "../../src/machinery/types.ts";

/** A list with one fault, whose deletion ends as given. */
function faultsWith(deleted: () => Promise<void>) {
  const fault = { metadata: { name: "pause-1", uid: "u" }, spec: { kind: "pause" } };
  const registry = { list: () => [fault], delete: deleted } as unknown as Registry;
  return openFaults(registry, { settled: async () => undefined, unwrittenStatus: () => undefined });
}

it("clearing a fault that no longer exists succeeds", async () => {
  await faultsWith(() => Promise.reject(new StatusError("NotFound", "gone"))).clear("pause-1");
});

it("clearing faults rejects if a Fault object can't be deleted", async () => {
  const refusal = new StatusError("InternalError", "the disk is full");
  await expect(faultsWith(() => Promise.reject(refusal)).clear()).rejects.toBe(refusal);
});
