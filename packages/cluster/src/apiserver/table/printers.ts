/** How the objects of a resource are shown in tables. */
import type { Scale } from "kubernetes-types/autoscaling/v1.js";
import { builtInResources } from "../../machinery/catalogue/built-in.ts";
import type { ResourceDescriptor, ResourceKey } from "../../machinery/descriptor.ts";
import {
  ageColumn,
  column,
  count,
  createdColumn,
  nameColumn,
  type Printer,
  printer,
} from "../../machinery/print/columns.ts";
import { keyOfResource } from "../../machinery/resources/resource-info.ts";
import type { ApiObject, Registry } from "../../machinery/types.ts";
import { customPrinter } from "./custom.ts";

const conditionOf = (object: ApiObject) => (object.conditions ?? [])[0] ?? {};

const printers = new Map<ResourceKey, Printer | undefined>([
  ...builtInResources.map(({ key, printer }) => [key, printer] as const),
  // These are computed, not stored, so they are not kinds of the registry.
  [
    "scales.autoscaling",
    printer<Scale>(
      nameColumn,
      count("Desired", ({ spec }) => spec?.replicas ?? 0),
      count("Available", ({ status }) => status?.replicas ?? 0),
      ageColumn,
    ),
  ],
  [
    "componentstatuses",
    printer<ApiObject>(
      nameColumn,
      column("Status", (object) => (conditionOf(object).status === "True" ? "Healthy" : "Unhealthy")),
      column("Message", (object) => conditionOf(object).message ?? ""),
      column("Error", (object) => conditionOf(object).error ?? ""),
    ),
  ],
]);

/** For kinds without columns of their own. */
const plain = printer(nameColumn, createdColumn);

/** Uses the kind's own columns, those of its CustomResourceDefinition, or just name and date. */
export const printerFor = (registry: Registry, resource: ResourceDescriptor): Printer =>
  printers.get(keyOfResource(resource)) ?? customPrinter(registry, resource) ?? plain;
