import type { Job } from "kubernetes-types/batch/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import { podFromTemplate } from "../harness/pods.ts";
import { INDEX_ANNOTATION } from "./indexes.ts";
import { TRACKING_FINALIZER } from "./pod-tally.ts";
import { FAILURE_COUNT_ANNOTATION } from "./policies.ts";

const indexVariable = {
  name: "JOB_COMPLETION_INDEX",
  valueFrom: { fieldRef: { fieldPath: `metadata.annotations['${INDEX_ANNOTATION}']` } },
};

/**
 * A pod of the job. `index` is its completion index if the job is indexed, and `failures` is how often that index has
 * failed if the job counts this.
 */
export function jobPod(job: Stored<Job>, index: number | undefined, failures?: number): Pod {
  const { name, uid } = job.metadata;
  const generateName = index === undefined ? `${name}-` : `${name}-${index}-`;
  const pod = podFromTemplate(job, job.spec!.template, { generateName });
  const { metadata, spec } = pod;
  metadata.finalizers = [...(metadata.finalizers ?? []), TRACKING_FINALIZER];
  metadata.labels = {
    ...metadata.labels,
    "batch.kubernetes.io/controller-uid": uid,
    "batch.kubernetes.io/job-name": name,
    "controller-uid": uid,
    "job-name": name,
  };
  if (index === undefined) return pod;
  metadata.annotations = {
    ...metadata.annotations,
    [INDEX_ANNOTATION]: String(index),
    ...(failures !== undefined && { [FAILURE_COUNT_ANNOTATION]: String(failures) }),
  };
  metadata.labels[INDEX_ANNOTATION] = String(index);
  spec.hostname = `${name}-${index}`;
  for (const container of [...spec.containers, ...(spec.initContainers ?? [])])
    container.env = [...(container.env ?? []), indexVariable];
  return pod;
}
