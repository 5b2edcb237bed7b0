/** The Kubernetes kind EndpointSlice: its defaults, validation and columns in `kubectl get`. */
import type { EndpointSlice } from "kubernetes-types/discovery/v1.js";
import { items, setDefaults } from "../defaulting.ts";
import { ageColumn, column, firstThree, nameColumn, printer, UNSET } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, required } from "../validation/field-error.ts";
import {
  distinct,
  domainName,
  each,
  ipAddress,
  labelName,
  listed,
  objectName,
  oneOf,
  present,
  protocols,
} from "../validation/rules.ts";

export const endpointSlice: Kind = {
  apiVersion: "discovery.k8s.io/v1",
  kind: "EndpointSlice",
  plural: "endpointslices",
  scope: "Namespaced",
  hasGeneration: true,
  defaults,
  validate,
  printer: printer<EndpointSlice>(
    nameColumn,
    column("AddressType", ({ addressType }) => addressType),
    column("Ports", ({ ports }) => orUnset((ports ?? []).map(({ port }) => String(port ?? "*")))),
    column("Endpoints", ({ endpoints }) => orUnset((endpoints ?? []).flatMap(({ addresses }) => addresses))),
    ageColumn,
  ),
};

function defaults(slice: ApiObject): void {
  slice.endpoints ??= [];
  for (const port of items(slice.ports)) setDefaults(port, { name: "", protocol: "TCP" });
}

function validate({ addressType, endpoints, ports }: ApiObject): FieldError[] {
  return [
    ...(addressType ? oneOf("addressType", addressType, ["FQDN", "IPv4", "IPv6"]) : [required("addressType")]),
    ...each("endpoints", items(endpoints), (path, endpoint) => validateEndpoint(path, endpoint, addressType)),
    ...distinct("ports", items(ports), "name"),
    ...each("ports", items(ports), (path, { name, protocol }) => [
      ...(name ? labelName(`${path}.name`, name) : []),
      ...oneOf(`${path}.protocol`, protocol, protocols),
    ]),
  ];
}

function validateEndpoint(path: string, { addresses = [], hostname, nodeName }: ApiObject, type: unknown) {
  const rule = type === "FQDN" ? domainName : ipAddress;
  return [
    ...present(`${path}.addresses`, addresses, "must contain at least 1 address"),
    ...listed(`${path}.addresses`, addresses, rule),
    ...(hostname === undefined ? [] : labelName(`${path}.hostname`, hostname)),
    ...(nodeName === undefined ? [] : objectName(`${path}.nodeName`, nodeName)),
  ];
}

const orUnset = (values: readonly string[]): string => (values.length === 0 ? UNSET : firstThree(values));
