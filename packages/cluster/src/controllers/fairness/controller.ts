/** Keeps the default objects of API Priority and Fairness, and reports flow schemas whose priority level is missing. */
import type { ApiObject } from "../../machinery/types.ts";
import { type Condition, findCondition } from "../harness/conditions.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { watchAll, watchOnce, watchSelf } from "../harness/watch.ts";
import { writeConditions } from "../harness/writes.ts";
import { defaultLevels, defaultSchemas, LEVELS, SCHEMAS } from "./defaults.ts";

/** Names no object. It only causes a first reconcile, which creates the defaults. */
const STARTUP_KEY = "/";

export function flowSchemaController({ registry, clock }: ControllerContext): Controller {
  async function createDefaults(): Promise<void> {
    const create = async (resource: string, objects: readonly ApiObject[]) => {
      const missing = objects.filter(({ metadata }) => !registry.get<string>(resource, "", metadata?.name ?? ""));
      await Promise.all(missing.map((object) => registry.create<string>(resource, structuredClone(object))));
    };
    await create(LEVELS, defaultLevels);
    await create(SCHEMAS, defaultSchemas);
  }

  return {
    name: "flow-schema-controller",
    watches: [watchOnce(STARTUP_KEY), watchSelf(SCHEMAS), watchAll(SCHEMAS, LEVELS)],
    concurrency: 1,
    async reconcile({ name }) {
      await createDefaults(); // also if somebody has deleted one
      const schema = registry.get<string>(SCHEMAS, "", name);
      if (!schema) return undefined;
      const level: string = schema.spec.priorityLevelConfiguration.name;
      const next = danglingCondition(level, registry.get<string>(LEVELS, "", level) !== undefined);
      const conditions: readonly Condition[] | undefined = schema.status?.conditions;
      if (findCondition(conditions, next.type)?.message === next.message) return undefined;
      await writeConditions({ registry, clock }, SCHEMAS, schema, next);
      return undefined;
    },
  };
}

function danglingCondition(level: string, isPresent: boolean): Condition {
  const prefix = `This FlowSchema references the PriorityLevelConfiguration object named ${JSON.stringify(level)}`;
  return isPresent
    ? { type: "Dangling", status: "False", reason: "Found", message: `${prefix} and it exists` }
    : { type: "Dangling", status: "True", reason: "NotFound", message: `${prefix} but there is no such object` };
}
