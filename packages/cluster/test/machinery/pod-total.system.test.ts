import { describe, expect, it } from "vitest";
import { podTotal } from "../../src/machinery/pod-spec/total.ts";

const once = (cpu) => ({ resources: { requests: { cpu } } });
const sidecar = (cpu) => ({ ...once(cpu), restartPolicy: "Always" });

describe("a pod's total resources", () => {
  it.each([
    ["are the sum over its containers", [], [once("1"), once("2")], "3"],
    ["cover the largest init container", [once("5"), once("4")], [once("1"), once("2")], "5"],
    ["add sidecars to the containers", [sidecar("1"), sidecar("2")], [once("3")], "6"],
    ["add sidecars to later init containers", [once("5"), sidecar("2"), once("4")], [once("1")], "6"],
  ])("%s", (_, initContainers, containers, cpu) => {
    expect(podTotal({ initContainers, containers }, "requests")).toEqual({ cpu });
  });

  it("use pod-level requests for CPU in place of the containers'", () => {
    const resources = { requests: { cpu: "4", "example.com/gpu": "1" } };
    const containers = [{ resources: { requests: { cpu: "1", memory: "1Gi" } } }];
    expect(podTotal({ resources, containers }, "requests")).toEqual({ cpu: "4", memory: "1Gi" });
  });

  it("include the overhead, which adds only to limits that are set", () => {
    const containers = [{ resources: { requests: { cpu: "1" }, limits: { cpu: "2" } } }];
    const overhead = { cpu: "1", memory: "10Mi" };
    expect(podTotal({ containers, overhead }, "requests")).toEqual({ cpu: "2", memory: "10Mi" });
    expect(podTotal({ containers, overhead }, "limits")).toEqual({ cpu: "3" });
  });
});
