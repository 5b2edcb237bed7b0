/** The shims that `coracle env --as` puts on the PATH. They imitate these tools on the embedded cluster. */
import { docker } from "./docker.ts";
import { gcloud } from "./gcloud.ts";
import { kind } from "./kind.ts";
import { minikube } from "./minikube.ts";
import type { StandIn } from "./types.ts";

export const standIns: Readonly<Record<string, StandIn>> = { minikube, kind, gcloud, docker };
