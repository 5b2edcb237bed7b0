/**
 * `/healthz`, `/livez` and `/readyz`: all checks or a single one (`/readyz/etcd`), with details (`?verbose`), or
 * without some checks (`?exclude=`). The names of the checks are those of Kubernetes. Parts that this cluster does not
 * have are not listed.
 */
import type { ApiCall, ApiContext } from "./context.ts";
import { noSuchRoute } from "./http/errors.ts";
import { sendText } from "./http/respond.ts";

type Check = (context: ApiContext) => boolean;

const alwaysPasses: Check = () => true;

const livenessChecks: Readonly<Record<string, Check>> = {
  ping: alwaysPasses,
  log: alwaysPasses,
  etcd: ({ registry }) => Number(registry.resourceVersion) > 0,
  "poststarthook/start-system-namespaces-controller": ({ registry }) =>
    registry.get("namespaces", "", "kube-system") !== undefined,
  "poststarthook/rbac/bootstrap-roles": ({ registry }) =>
    registry.get("clusterroles.rbac.authorization.k8s.io", "", "cluster-admin") !== undefined,
};

/** A server that is stopping finishes its requests, but should not get new ones. */
const shutdown: Check = ({ stopping }) => !stopping.aborted;

const checksByEndpoint: Readonly<Record<string, Readonly<Record<string, Check>>>> = {
  healthz: livenessChecks,
  livez: livenessChecks,
  readyz: { ...livenessChecks, shutdown },
};

export const isHealthPath = (first: string | undefined): first is string =>
  first !== undefined && Object.hasOwn(checksByEndpoint, first);

/** The handler for all checks of an endpoint, or for a single check. Throws NotFound if that check does not exist. */
export const health =
  (endpoint: string, checkName = "") =>
  (context: ApiContext, { response, info: { query } }: ApiCall): void => {
    const all = checksByEndpoint[endpoint] ?? {};
    if (checkName !== "" && !Object.hasOwn(all, checkName)) throw noSuchRoute();
    const excluded = new Set(query.getAll("exclude"));
    const chosen = Object.entries(all).filter(([name]) =>
      checkName === "" ? !excluded.has(name) : name === checkName,
    );
    const outcomes = chosen.map(([name, check]) => ({ name, isOk: check(context) }));
    const isOk = outcomes.every((outcome) => outcome.isOk);
    const isBrief = isOk && !query.has("verbose");
    const skipped = [...excluded].filter((name) => Object.hasOwn(all, name)).map((name) => `[+]${name} excluded: ok`);
    const lines = [...outcomes.map(lineOf), ...skipped, `${endpoint} check ${isOk ? "passed" : "failed"}`, ""];
    sendText(response, isOk ? 200 : 500, isBrief ? "ok" : lines.join("\n"));
  };

const lineOf = ({ name, isOk }: { name: string; isOk: boolean }): string =>
  isOk ? `[+]${name} ok` : `[-]${name} failed: reason withheld`;
