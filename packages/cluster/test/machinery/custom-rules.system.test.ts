import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { definitionOf, registry, useRegistry } from "./support.ts";

const crds = "customresourcedefinitions.apiextensions.k8s.io";
function definition(rules: ApiObject[], fields: ApiObject = {}): ApiObject {
  const properties = { seats: { type: "integer" }, crew: { type: "integer" }, name: { type: "string" }, ...fields };
  const spec = { type: "object", "x-kubernetes-validations": rules, properties };
  return definitionOf("boats.sea.example", "Boat", { type: "object", properties: { spec } });
}
const boat = (spec: ApiObject): ApiObject => ({ metadata: { name: "b", namespace: "default" }, spec });

useRegistry();

describe("CEL validation rules of a custom resource", () => {
  it.each<[string, ApiObject, ApiObject, string]>([
    [
      "with their message",
      { rule: "self.crew <= self.seats", message: "too many" },
      { crew: 3, seats: 2 },
      'spec: Invalid value: "object": too many',
    ],
    [
      "with the rule's text if they have no message",
      { rule: "self.crew <= self.seats" },
      { crew: 3, seats: 2 },
      "failed rule: self.crew <= self.seats",
    ],
    [
      "with the result of their messageExpression",
      { rule: "self.seats > 0", messageExpression: "'seats: ' + string(self.seats)" },
      { seats: 0 },
      "seats: 0",
    ],
    [
      "at the field that their fieldPath names",
      { rule: "self.name.matches('^[a-z]+$')", fieldPath: ".name", message: "bad" },
      { name: "X" },
      "spec.name: Invalid value",
    ],
    [
      "with a reason",
      { rule: "has(self.name)", reason: "FieldValueRequired", message: "name it" },
      { seats: 1 },
      "spec: Required value: name it",
    ],
    ["an object if they read a missing field", { rule: "self.nothing == 1" }, { seats: 1 }, "can't be evaluated"],
  ])("refuse %s", async (_, rule, spec, message) => {
    await registry.create(crds, definition([rule]));
    await expect(registry.create("boats.sea.example", boat(spec))).rejects.toThrow(message);
  });

  it("stop at the cost limit, and later rules do not run", async () => {
    const rules = [
      { rule: "self.list.all(x, self.list.all(y, x + y >= 0))", message: "no debts" },
      { rule: "false", message: "never told" },
    ];
    await registry.create(crds, definition(rules, { list: { type: "array", items: { type: "integer" } } }));
    await expect(registry.create("boats.sea.example", boat({ list: [1] }))).rejects.toThrow("never told");
    const list = Array.from({ length: 5_000 }, (_, i) => i);
    const refusal: Error = await registry.create("boats.sea.example", boat({ list })).catch((error) => error);
    expect(refusal.message).toContain(
      "'operation cancelled: actual cost limit exceeded': no further validation rules will be run due to call cost exceeds limit for rule: no debts",
    );
    expect(refusal.message).not.toContain("never told");
  });

  it("accept values that satisfy them, both integers and floats", async () => {
    const rules = [{ rule: "self.draught < 2.5 && self.seats + 1 == 3 && !has(self.name)" }];
    await registry.create(crds, definition(rules, { draught: { type: "number" } }));
    await registry.create("boats.sea.example", boat({ draught: 2, seats: 2 }));
  });

  it("that use oldSelf apply only to updates", async () => {
    await registry.create(crds, definition([{ rule: "self.name == oldSelf.name", message: "keep the name" }]));
    await registry.create("boats.sea.example", boat({ name: "a", seats: 1 }));
    await registry.modify("boats.sea.example", "default", "b", (draft) => void Object.assign(draft.spec, { seats: 2 }));
    await expect(
      registry.modify("boats.sea.example", "default", "b", (draft) => void Object.assign(draft.spec, { name: "c" })),
    ).rejects.toThrow("keep the name");
  });

  it("compare an item of a keyed list with the old item of the same key", async () => {
    const items = { type: "object", "x-kubernetes-validations": [{ rule: "self.area == oldSelf.area" }] };
    const sails = { type: "array", items, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"] };
    await registry.create(crds, definition([], { sails }));
    await registry.create("boats.sea.example", boat({ sails: [{ name: "main", area: 9 }] }));
    const addJib = (mainArea: number) =>
      registry.update(
        "boats.sea.example",
        boat({
          sails: [
            { name: "jib", area: 4 },
            { name: "main", area: mainArea },
          ],
        }),
      );
    await expect(addJib(8)).rejects.toThrow("spec.sails[1]: Invalid value");
    await addJib(9);
  });

  it("are parsed when the definition is created", async () => {
    await expect(registry.create(crds, definition([{ rule: "self.(" }]))).rejects.toThrow(
      'spec.versions[0].schema.openAPIV3Schema.properties[spec].x-kubernetes-validations[0].rule: Invalid value: "self.(": compilation failed',
    );
  });
});

it("a custom resource gets defaults in the values of maps, and loses nulls that are not nullable", async () => {
  const beds = { type: "integer", default: 2 };
  const cabins = { type: "object", additionalProperties: { type: "object", properties: { beds } } };
  await registry.create(crds, definition([], { cabins, flag: { type: "string", nullable: true } }));
  const { spec } = await registry.create(
    "boats.sea.example",
    boat({ cabins: { fore: {}, aft: { beds: null } }, name: null, flag: null }),
  );
  expect(spec).toEqual({ cabins: { fore: { beds: 2 }, aft: { beds: 2 } }, flag: null });
});

it("oldSelf is an optional only in rules with optionalOldSelf", async () => {
  const rule = "oldSelf.hasValue() ? self.seats > oldSelf.value().seats : self.seats == 1";
  const rules = [{ rule, optionalOldSelf: true }, { rule: "self.seats <= oldSelf.seats + 1" }];
  await registry.create(crds, definition(rules));
  await expect(registry.create("boats.sea.example", boat({ seats: 2 }))).rejects.toThrow("failed rule");
  await registry.create("boats.sea.example", boat({ seats: 1 }));
  const resize = (seats: number) =>
    registry.modify("boats.sea.example", "default", "b", (draft) => void Object.assign(draft.spec, { seats }));
  await resize(2);
  await expect(resize(1)).rejects.toThrow("failed rule");
});
