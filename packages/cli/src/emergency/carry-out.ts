/** Gives the consent of a plan, and waits for the members to act on it. */
import { type BackupContext, waitFor } from "@coracle/backup";
import { ifFound, type KubeObject, type Resource, resources } from "@coracle/kube";
import { isPodRemoved } from "../connection/removed-pods.ts";
import type { SystemDeployment } from "../deployment/deployment.ts";
import { CliError } from "../errors.ts";
import { ignoring } from "../objects/objects.ts";
import { foreignMembersOf, ownCodeOf } from "./foreign-disks.ts";
import { inSyncIn, namesOf } from "./groups.ts";
import { hasNoComplaint } from "./serving.ts";
import { answersOf, surveyFrom } from "./survey.ts";
import type { Member, Step } from "./types.ts";

const TYPES: Readonly<Record<Step["kind"], Resource>> = { configmap: resources.configMaps, lease: resources.leases };
const MAX_ATTEMPTS = 5;
/** A member that has not seen the consent yet describes its disk as before. So it must go on doing that for this long. */
const UNUSABLE_MS = 10_000;

export const objectOf = ({ kube, namespace }: BackupContext, { kind, name }: Step): Promise<KubeObject> =>
  kube.get(TYPES[kind], name, { namespace });

export async function annotate(context: BackupContext, step: Step): Promise<void> {
  const { kube, namespace } = context;
  const { kind, name, annotations, inSync } = step;
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const { metadata } = await objectOf(context, step);
    if (inSyncIn(metadata?.annotations)?.id !== inSync) break;
    const patch = { metadata: { annotations, resourceVersion: metadata?.resourceVersion } };
    if (await kube.patch(TYPES[kind], name, patch, { namespace }).catch(ignoring("conflict")))
      return context.log(`annotated ${kind}/${name}`);
  }
  throw new CliError(`${kind}/${name} has changed since it was checked, and was not annotated.`);
}

export async function restart({ kube, namespace }: BackupContext, { members }: Step): Promise<void> {
  for (const name of members) await kube.delete(resources.pods, name, { namespace }).catch(ifFound);
}

const serves = (member: Member): boolean => member.hasAnswered && hasNoComplaint(member);

/** Resolves with the members that will never serve, since their disks can't join those that do. */
export async function untilServing(
  context: BackupContext,
  deployment: SystemDeployment,
  steps: readonly Step[],
): Promise<readonly string[]> {
  const names = steps.flatMap(({ members }) => members);
  let pending = names;
  let hopefulAt = performance.now();
  const isSettled = async (): Promise<boolean> => {
    const answers = await answersOf(deployment);
    const survey = await surveyFrom(deployment, answers);
    const members = survey.members.filter(({ name }) => names.includes(name));
    const refuser = members.find(({ problem = "" }) => /it is not skipped, because \S+ has applied it$/.test(problem));
    if (refuser) throw new CliError(`${refuser.name}: ${refuser.problem}.`);
    pending = names.filter((name) => !members.some((each) => each.name === name && serves(each)));
    if (pending.length === 0) return true;
    for (const name of pending.filter((each) => !namesOf(members).includes(each)))
      if (await isPodRemoved(context.kube, name, context.namespace))
        throw new CliError(`${name} was removed meanwhile.`);
    const doAllGroupsServe = steps.every((step) => step.members.some((name) => !pending.includes(name)));
    const unusable = doAllGroupsServe
      ? namesOf([...(await foreignMembersOf(deployment, survey, answers)), ...members.filter(ownCodeOf)])
      : [];
    if (pending.some((name) => !unusable.includes(name))) hopefulAt = performance.now();
    return performance.now() - hopefulAt >= UNUSABLE_MS;
  };
  await waitFor(context, () => `${pending.join(", ")} to serve`, isSettled);
  return pending;
}
