/** Building blocks of the tables of `kubectl get`: column definitions, and the cells that many kinds share. */

import type { Container, LoadBalancerStatus, PodTemplateSpec } from "kubernetes-types/core/v1.js";
import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import type { StoredObject, WithMetadata } from "../types.ts";
import { since } from "./duration.ts";

export type Cell = string | number | boolean | null;

export interface Column {
  readonly name: string;
  readonly type: "string" | "integer" | "number" | "boolean" | "date";
  readonly format: string;
  readonly description: string;
  /** Columns with priority 0 are always shown, others only with `-o wide`. */
  readonly priority: number;
}

/** How objects of one kind are shown in tables. */
export interface Printer {
  readonly columns: readonly Column[];
  /** The order of a list's rows. If absent, this is the order of the list. */
  readonly order?: (a: StoredObject, b: StoredObject) => number;
  cells(object: StoredObject, now: number): Cell[];
}

export type CellOf<T> = (object: T, now: number) => Cell;

export interface PrinterColumn<T> extends Column {
  readonly cell: CellOf<T>;
}

export const column = <T>(name: string, cell: CellOf<T>, traits: Partial<Column> = {}): PrinterColumn<T> => ({
  name,
  type: "string",
  format: name === "Name" ? "name" : "",
  description: "",
  priority: 0,
  ...traits,
  cell,
});

export const count = <T>(name: string, cell: CellOf<T>): PrinterColumn<T> => column(name, cell, { type: "integer" });

/** A column that is only shown with `-o wide`. */
export const wide = <T>(name: string, cell: CellOf<T>): PrinterColumn<T> => column(name, cell, { priority: 1 });

export const nameColumn = column<WithMetadata>("Name", ({ metadata }) => metadata?.name ?? "");
export const ageColumn = column<WithMetadata>("Age", ({ metadata }, now) => since(metadata?.creationTimestamp, now));
export const createdColumn = column<WithMetadata>("Created At", ({ metadata }) => metadata?.creationTimestamp ?? "", {
  type: "date",
});

/** Makes a printer from columns. It must only be given objects of the right kind. */
export function printer<T extends object>(...columns: PrinterColumn<T>[]): Printer {
  const definitions = columns.map(({ cell: _, ...definition }) => definition);
  return {
    columns: definitions,
    cells: (object: StoredObject, now) => columns.map(({ cell }) => cell(object as unknown as T, now)),
  };
}

export const NONE = "<none>";
export const UNSET = "<unset>";

export const sizeOf = (values: object | undefined): number => Object.keys(values ?? {}).length;

/** At most three of `values`, followed by the number of the others. */
export function firstThree(values: readonly string[], total = values.length): string {
  const shown = values.slice(0, 3).join(",");
  return values.length > 3 ? `${shown} + ${total - 3} more...` : shown;
}

/** The addresses of a load balancer or an Ingress. */
export const formatIngress = (status: Pick<LoadBalancerStatus, "ingress"> | undefined): string =>
  (status?.ingress ?? [])
    .map(({ ip, hostname }) => ip || hostname || "")
    .filter(Boolean)
    .join(",");

/** Formats labels as `a=b,c=d`, sorted by key. */
export function formatLabels(labels: Readonly<Record<string, string>> | undefined): string {
  const keys = Object.keys(labels ?? {}).sort();
  return keys.length === 0 ? NONE : keys.map((key) => `${key}=${labels?.[key]}`).join(",");
}

export function formatSelector(selector: LabelSelector | undefined): string {
  const labels = Object.entries(selector?.matchLabels ?? {}).map(([key, value]): [string, string] => [
    key,
    `${key}=${value}`,
  ]);
  const expressions = (selector?.matchExpressions ?? []).map((expression): [string, string] => [
    expression.key,
    formatExpression(expression.key, expression.operator, [...(expression.values ?? [])].sort()),
  ]);
  const terms = [...labels, ...expressions].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)).map(([, text]) => text);
  return terms.length === 0 ? NONE : terms.join(",");
}

function formatExpression(key: string, operator: string, values: readonly string[]): string {
  const list = `(${values.join(",")})`;
  const forms: Record<string, string> = {
    In: `${key} in ${list}`,
    NotIn: `${key} notin ${list}`,
    Exists: key,
    DoesNotExist: `!${key}`,
  };
  return forms[operator] ?? "";
}

interface Templated {
  readonly spec?: { readonly template?: PodTemplateSpec };
}

const joined = (containers: readonly Container[] | undefined, field: "name" | "image"): string =>
  (containers ?? []).map((container) => container[field] ?? "").join(",");

/** These columns are shown with `-o wide` for kinds that have a pod template. */
export const containersColumn = wide<Templated>("Containers", ({ spec }) =>
  joined(spec?.template?.spec?.containers, "name"),
);
export const imagesColumn = wide<Templated>("Images", ({ spec }) => joined(spec?.template?.spec?.containers, "image"));
export const selectorColumn = wide<{ readonly spec?: { readonly selector?: LabelSelector } }>("Selector", ({ spec }) =>
  formatSelector(spec?.selector),
);

const shortModes: Readonly<Record<string, string>> = {
  ReadWriteOnce: "RWO",
  ReadOnlyMany: "ROX",
  ReadWriteMany: "RWX",
  ReadWriteOncePod: "RWOP",
};

/** Access modes without duplicates, in the fixed order that Kubernetes uses. */
export const formatAccessModes = (modes: readonly string[] | undefined): string =>
  Object.entries(shortModes)
    .filter(([mode]) => modes?.includes(mode))
    .map(([, short]) => short)
    .join(",");
