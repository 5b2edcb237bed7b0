import type { ApiObject } from "../types.ts";

/** Whether the pod is in a terminal phase: none of its containers will run again. */
export const isTerminated = ({ status }: ApiObject): boolean =>
  status?.phase === "Succeeded" || status?.phase === "Failed";
