import { expect, it } from "vitest";
import { ContainerProcessIndex } from "../../src/kubelet/process/process-index.ts";

it("a process that reuses a pid is not assigned to the former process's container", () => {
  const pid = 7;
  let present = { containerID: "a", startTicks: "1" };
  const members = new ContainerProcessIndex({
    allPids: () => [pid],
    newestPid: () => undefined,
    containerIdOf: () => present.containerID,
    statOf: () => present as never,
    pidsBelow: (first) => [first],
  });
  const pidsOf = (id: string, first: number) =>
    members.pidsOf({ containerID: `x://${id}`, process: { identity: { pid: first } } });
  members.refresh();
  expect(pidsOf("a", 1)).toEqual([1, pid]);
  present = { containerID: "b", startTicks: "2" };
  members.refresh();
  expect([pidsOf("a", 1), pidsOf("b", 2)]).toEqual([[1], [2, pid]]);
});
