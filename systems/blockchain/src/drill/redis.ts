/** A fault for `coracle drill`: removes Redis. The webservers must keep serving, and report local rate limiting. */
import { DrillError, type ScenarioContext } from "@coracle/drill";
import { isKubeError, resources } from "@coracle/kube";
import { ownName } from "../names.ts";
import type { DrillNode } from "./nodes.ts";
import type { FaultStep } from "./scenario.ts";

const REDIS = "redis";
const CONTAINER = "blockchain-node";
const PORT = "web";

const isWebserver = ({ pod }: DrillNode): boolean =>
  (pod.spec?.containers ?? []).some(({ ports = [] }) => ports.some(({ name }) => name === PORT));

const PROBE_SCRIPT = `const at = (path) => fetch("http://" + process.env.POD_IP + ":8080" + path);
const [health, info] = [await at("/api/health/ready"), await at("/api/v1/blockchain")];
const { data } = await health.json();
console.log(JSON.stringify({ ready: health.ok, mode: data?.rate_limits?.mode, header: info.headers.get("ratelimit-mode") }));`;

interface RateLimitStatus {
  readonly ready: boolean;
  /** The mode that the health endpoint reports. */
  readonly mode: string;
  /** The mode in the header of an ordinary response. */
  readonly header: string | null;
}

async function probe(context: ScenarioContext, { name }: DrillNode): Promise<RateLimitStatus | undefined> {
  const command = ["node", "--input-type=module", "-e", PROBE_SCRIPT];
  const { code, output } = await context.exec(name, CONTAINER, command);
  return code === 0 ? (JSON.parse(output) as RateLimitStatus) : undefined;
}

async function scaleRedis(context: ScenarioContext, replicas: number): Promise<void> {
  const { kube, namespace } = context;
  await kube.patch(resources.deployments, ownName(context, REDIS), { spec: { replicas } }, { namespace });
}

async function redisReplicas(context: ScenarioContext): Promise<number> {
  const { kube, namespace } = context;
  try {
    const { spec, status } = await kube.get(resources.deployments, ownName(context, REDIS), { namespace });
    if ((status?.readyReplicas ?? 0) > 0) return spec?.replicas ?? 1;
  } catch (error) {
    if (!isKubeError(error, "not-found")) throw error;
  }
  throw new DrillError("impossible", "no Redis runs here");
}

export const redisUnavailable: FaultStep = async ({ context, nodes }) => {
  const size = await redisReplicas(context);
  const webservers = nodes.filter(isWebserver);
  const allReport = async (matches: (answer: RateLimitStatus) => boolean): Promise<boolean> => {
    const answers = await Promise.all(webservers.map((node) => probe(context, node)));
    return answers.every((answer) => answer?.ready === true && matches(answer));
  };
  const startMs = performance.now();
  try {
    await scaleRedis(context, 0);
    context.log("Redis is gone");
    await context.waitFor("ready webservers that count for themselves and say so", () =>
      allReport(({ mode, header }) => mode === "local" && header === "local"),
    );
    return { facts: { "all said so after": `${Math.round(performance.now() - startMs)} ms` } };
  } finally {
    await scaleRedis(context, size);
    await context.waitFor("shared rate limits", () => allReport(({ mode }) => mode === "shared"));
  }
};
