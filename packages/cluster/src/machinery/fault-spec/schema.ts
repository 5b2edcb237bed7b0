/** Converts the table of faults to an OpenAPI schema, which `kubectl explain fault.spec` shows. */
import { commonParameters, faultDescriptions, faultKinds } from "./table.ts";

type Schema = Readonly<Record<string, unknown>>;

/** A kind that has the parameter, and its description there. */
interface ParameterUse {
  readonly kind: string;
  readonly help: string;
  readonly schema: Schema;
}

export const faultSchema = (): Schema => ({
  type: "object",
  description: "A Fault is injected when it is created, and cleared when it is deleted.",
  properties: {
    spec: {
      type: "object",
      description: "What to inject. A fault can't be changed.",
      required: ["kind"],
      properties: {
        kind: { type: "string", enum: faultKinds, description: kindsText() },
        ...Object.fromEntries([...uses()].map(([name, all]) => [name, parameterSchema(all)])),
      },
    },
    status: {
      type: "object",
      description: "What happened to it.",
      properties: {
        phase: { type: "string", description: "Armed, Active, Over or Failed." },
        affected: {
          type: "array",
          items: { type: "string" },
          description: "What it affected when it was injected: pods as namespace/name, or nodes by name.",
        },
        damage: {
          type: "array",
          items: {
            type: "object",
            properties: {
              pod: { type: "string" },
              file: { type: "string" },
              offset: { type: "integer" },
              change: { type: "string" },
            },
          },
          description: "The first 100 files that a storage fault has changed.",
        },
        message: { type: "string", description: "Why it was not injected. With force, why it may have no effect." },
        startTime: { type: "string", format: "date-time" },
        endTime: { type: "string", format: "date-time" },
      },
    },
  },
});

const kindsText = (): string => faultKinds.map((kind) => `${kind}: ${faultDescriptions[kind].summary}.`).join(" ");

function uses(): Map<string, ParameterUse[]> {
  const found = new Map<string, ParameterUse[]>();
  for (const kind of faultKinds)
    for (const [name, { help, schema }] of Object.entries({
      ...faultDescriptions[kind].parameters,
      ...commonParameters,
    }))
      found.set(name, [...(found.get(name) ?? []), { kind, help, schema }]);
  return found;
}

function parameterSchema(all: readonly ParameterUse[]): Schema {
  const helps = [...new Set(all.map(({ help }) => help))];
  const described = helps.map((help) => `${kindsWithHelp(all, help)}${help}.`).join(" ");
  const isOneType = new Set(all.map(({ schema }) => schema.type)).size === 1;
  return { ...(isOneType ? all[0]?.schema : { "x-kubernetes-int-or-string": true }), description: described };
}

/** Lists the kinds to which a description applies. Empty if all kinds share it. */
function kindsWithHelp(all: readonly ParameterUse[], help: string): string {
  const kinds = all.filter((each) => each.help === help).map(({ kind }) => kind);
  return kinds.length === faultKinds.length ? "" : `${kinds.join(", ")}: `;
}
