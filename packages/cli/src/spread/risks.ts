/** Finds the groups of members that the loss of one node or zone would stop, and says what helps. Pure. */

export const ZONE_LABEL = "topology.kubernetes.io/zone";

export interface Location {
  readonly node: string;
  readonly zone: string | undefined;
}

export interface MemberGroup {
  /** Such as `shard 1`. */
  readonly title: string;
  readonly members: readonly (Location & { readonly pod: string })[];
  /** How many members a write needs. */
  readonly needed: number;
}

export interface RiskInputs {
  readonly groups: readonly MemberGroup[];
  /** The nodes on which members could run; undefined if the user may not list them. */
  readonly nodes: readonly Location[] | undefined;
  readonly kubectl: string;
  replaceDisk(pod: string): string;
}

type Level = keyof Location;

interface Risk {
  readonly text: string;
  readonly canMove: boolean;
}

const NODE_ARGUMENTS: Readonly<Record<Level, (domains: readonly string[]) => string>> = {
  node: (nodes) => nodes.join(" "),
  zone: (zones) => `-l '${ZONE_LABEL} in (${zones.join(",")})'`,
};

/** Says nothing of a cluster's only node or zone, whose loss surprises nobody. */
export function spreadWarnings(inputs: RiskInputs): string[] {
  if (inputs.nodes?.length === 1) return [];
  return inputs.groups.flatMap((group) => {
    const { title, members, needed } = group;
    if (members.length <= needed)
      return `Losing the node of ${members.map(({ pod }) => pod).join(" or ")} would stop ${title}, which has no member to spare.`;
    const [zone, node] = [riskAt("zone", group, inputs), riskAt("node", group, inputs)];
    // A move to another zone is also one to another node.
    return zone?.canMove ? zone.text : [node, zone].flatMap((risk) => risk?.text ?? []);
  });
}

function riskAt(level: Level, { title, members, needed }: MemberGroup, inputs: RiskInputs): Risk | undefined {
  const domainsOf = (all: readonly Location[]) => [...new Set(all.flatMap((each) => each[level] ?? []))];
  const podsIn = (domain: string) => members.filter((each) => each[level] === domain).map(({ pod }) => pod);
  const spare = members.length - needed;
  const crowded = domainsOf(members).find((domain) => podsIn(domain).length > spare);
  const available = inputs.nodes ? domainsOf(inputs.nodes).length : Number.POSITIVE_INFINITY;
  if (crowded === undefined || available === 1) return undefined;
  const pods = podsIn(crowded);
  const stopped = pods.length === members.length ? title : `the writes of ${title}`;
  const risk = `Losing ${level} ${crowded} would stop ${stopped}: it has ${pods.join(", ")}.`;
  const required = Math.ceil(members.length / spare);
  if (available < required)
    return { canMove: false, text: `${risk} To survive that takes ${required} ${level}s, and there are ${available}.` };
  // A local or zonal disk ties its pod to where it is, so deleting the pod is not enough.
  const full = NODE_ARGUMENTS[level](domainsOf(members).filter((domain) => podsIn(domain).length >= spare));
  const { kubectl, replaceDisk } = inputs;
  const steps = [`${kubectl} cordon ${full}`, replaceDisk(pods.at(-1) ?? ""), `${kubectl} uncordon ${full}`];
  return { canMove: true, text: [`${risk} Move one to another ${level}, with a new disk:`, ...steps].join("\n    ") };
}
