import { ignoreAlreadyExists } from "../../machinery/errors.ts";
import { systemPriorityClasses } from "../../machinery/kinds/priority-class.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { watchOnce } from "../harness/watch.ts";

/** Ensures that the priority classes that every cluster has exist. */
export function priorityClassController({ registry }: ControllerContext): Controller {
  return {
    name: "priorityclass-controller",
    watches: [watchOnce(...systemPriorityClasses.map(({ metadata }) => `/${metadata?.name}`))],
    async reconcile({ name }) {
      const wanted = systemPriorityClasses.find(({ metadata }) => metadata?.name === name);
      if (wanted)
        await registry.create("priorityclasses.scheduling.k8s.io", structuredClone(wanted)).catch(ignoreAlreadyExists);
      return undefined;
    },
  };
}
