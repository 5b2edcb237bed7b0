/** The expected values are those of kube-apiserver 1.34. */
import { expect, it } from "vitest";
import { renderTable } from "../../src/apiserver/table/render.ts";
import { builtInResources } from "../../src/machinery/catalogue/built-in.ts";
import type { Printer } from "../../src/machinery/print/columns.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { openWorld } from "./support/world.ts";

const schemas = "flowschemas.flowcontrol.apiserver.k8s.io";
const levels = "prioritylevelconfigurations.flowcontrol.apiserver.k8s.io";

it("every cluster has Kubernetes' flow schemas and priority levels", async () => {
  const { registry } = await openWorld({ nodes: [] });
  const rows = registry
    .list<string>(schemas)
    .map(({ metadata, spec, status }) => [
      metadata.name,
      spec.priorityLevelConfiguration.name,
      spec.matchingPrecedence,
      spec.distinguisherMethod?.type,
      status.conditions[0].status,
    ])
    .sort((a, b) => a[2] - b[2]);
  expect(rows).toEqual([
    ["exempt", "exempt", 1, undefined, "False"],
    ["probes", "exempt", 2, undefined, "False"],
    ["system-leader-election", "leader-election", 100, "ByUser", "False"],
    ["system-node-high", "node-high", 400, "ByUser", "False"],
    ["system-nodes", "system", 500, "ByUser", "False"],
    ["kube-controller-manager", "workload-high", 800, "ByNamespace", "False"],
    ["kube-scheduler", "workload-high", 800, "ByNamespace", "False"],
    ["kube-system-service-accounts", "workload-high", 900, "ByNamespace", "False"],
    ["service-accounts", "workload-low", 9000, "ByUser", "False"],
    ["global-default", "global-default", 9900, "ByUser", "False"],
    ["catch-all", "catch-all", 10000, "ByUser", "False"],
  ]);
  const shares = registry
    .list<string>(levels)
    .map(({ metadata, spec }) => `${metadata.name} ${(spec.limited ?? spec.exempt).nominalConcurrencyShares}`);
  expect(shares.sort()).toEqual([
    "catch-all 5",
    "exempt 0",
    "global-default 20",
    "leader-election 10",
    "node-high 40",
    "system 30",
    "workload-high 40",
    "workload-low 100",
  ]);
});

it("kubectl lists flow schemas in the order of their matching precedence", async () => {
  const { registry } = await openWorld({ nodes: [] });
  const printer = builtInResources.find(({ key }) => key === schemas)?.printer as Printer;
  const table = renderTable(
    printer,
    registry.list<string>(schemas),
    {},
    {
      now: 0,
      includeObject: "None",
      hasHeaders: true,
    },
  );
  expect(table.rows.map(({ cells }) => cells[2])).toEqual([1, 2, 100, 400, 500, 800, 800, 900, 9000, 9900, 10000]);
});

it("a flow schema says whether its priority level exists", async () => {
  const world = await openWorld({ nodes: [] });
  await world.registry.create<string>(schemas, {
    metadata: { name: "mine" },
    spec: { priorityLevelConfiguration: { name: "late" } },
  });
  await world.settle();
  const condition = (): ApiObject => world.object(schemas, "", "mine").status.conditions[0];
  expect(condition()).toMatchObject({
    type: "Dangling",
    status: "True",
    reason: "NotFound",
    message:
      'This FlowSchema references the PriorityLevelConfiguration object named "late" but there is no such object',
  });
  await world.registry.create<string>(levels, { metadata: { name: "late" }, spec: { type: "Exempt" } });
  await world.settle();
  expect(condition()).toMatchObject({ status: "False", reason: "Found" });
});

it("deleted default objects of API Priority and Fairness are recreated", async () => {
  const { registry, settle } = await openWorld({ nodes: [] });
  await registry.delete(schemas, "", "probes");
  await registry.delete(levels, "", "system");
  await settle();
  expect(registry.get<string>(schemas, "", "probes")).toBeDefined();
  expect(registry.get<string>(levels, "", "system")).toBeDefined();
});
