/** Follows the Jobs of a deployment, which must have succeeded before it is up. */

import { resources } from "@coracle/kube";
import type { Job } from "kubernetes-types/batch/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { getCurrent, itemName, ofKind, type SystemDeployment } from "../deployment/deployment.ts";
import { ignoring, trueCondition } from "../objects/objects.ts";

export interface JobsState {
  /** A Job that is still running. */
  readonly pending?: string;
  /** A Job that has failed, with the reason. */
  readonly failure?: string;
}

/**
 * Returns a function that polls the Jobs. It remembers those that have succeeded, since `ttlSecondsAfterFinished` may
 * delete them.
 */
export function followJobs(deployment: SystemDeployment, report: (text: string) => void): () => Promise<JobsState> {
  const unfinished = new Set(ofKind(deployment, "Job"));
  return async () => {
    for (const item of unfinished) {
      const job = await getCurrent<Job>(deployment, item).catch(ignoring("not-found"));
      const failed = job && trueCondition(job, "Failed");
      if (failed) return { failure: `${itemName(item)} has failed: ${failed.message ?? failed.reason}` };
      if (!job) report(`${itemName(item)} was deleted before its result could be read`);
      if (!job || job.spec?.suspend || trueCondition(job, "Complete")) unfinished.delete(item);
    }
    const [running] = unfinished;
    return running ? { pending: `${itemName(running)} to complete` } : {};
  };
}

export async function podsOfJobs(deployment: SystemDeployment): Promise<Pod[]> {
  const lists = ofKind(deployment, "Job").map(({ object, namespace }) =>
    deployment.kube.list(resources.pods, { namespace, labelSelector: `job-name=${object.metadata.name}` }),
  );
  return (await Promise.all(lists)).flatMap(({ items }) => [...items]);
}
