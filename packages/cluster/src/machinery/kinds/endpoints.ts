/** The Kubernetes kind Endpoints: its defaults, validation and columns in `kubectl get`. */
import { joinHostPort } from "@coracle/base/address";
import type { Endpoints } from "kubernetes-types/core/v1.js";
import { defaultPortProtocols, items } from "../defaulting.ts";
import { ageColumn, column, firstThree, NONE, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, required } from "../validation/field-error.ts";
import { each, ipAddress, isSet, labelName, objectName, portNumber } from "../validation/rules.ts";

export const endpoints: Kind = {
  apiVersion: "v1",
  kind: "Endpoints",
  plural: "endpoints",
  scope: "Namespaced",
  shortNames: ["ep"],
  isCreatedByPut: true,
  defaults({ subsets }) {
    for (const subset of items(subsets)) defaultPortProtocols(subset.ports);
  },
  validate: ({ subsets }) => each("subsets", items(subsets), validateSubset),
  printer: printer<Endpoints>(nameColumn, column("Endpoints", formatEndpoints), ageColumn),
};

const validateSubset = (path: string, { addresses, notReadyAddresses, ports }: ApiObject): FieldError[] => [
  ...(isSet(addresses) || isSet(notReadyAddresses)
    ? []
    : [required(path, "must specify `addresses` or `notReadyAddresses`")]),
  ...each(`${path}.addresses`, items(addresses), validateAddress),
  ...each(`${path}.notReadyAddresses`, items(notReadyAddresses), validateAddress),
  ...each(`${path}.ports`, items(ports), (at, { name, port }) => [
    ...(name ? labelName(`${at}.name`, name) : []),
    ...portNumber(`${at}.port`, port),
  ]),
];

const validateAddress = (path: string, { ip, nodeName }: ApiObject): FieldError[] => [
  ...ipAddress(`${path}.ip`, ip),
  ...(nodeName === undefined ? [] : objectName(`${path}.nodeName`, nodeName)),
];

function formatEndpoints({ subsets = [] }: Endpoints): string {
  if (subsets.length === 0) return NONE;
  const all = subsets.flatMap(({ addresses = [], ports = [] }) =>
    ports.length === 0
      ? addresses.map(({ ip }) => ip)
      : ports.flatMap(({ port }) => addresses.map(({ ip }) => joinHostPort(ip, port))),
  );
  return all.length === 0 ? NONE : firstThree(all);
}
