/** Follows the first steps of minikube's guide with the stand-ins. */
import { program } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Installation, install } from "./installation.ts";

let coracle: Installation;
beforeAll(async () => {
  coracle = await install();
});
afterAll(() => coracle?.remove());

it.runIf(program("kubectl"))(
  "the minikube shim starts, serves, stops and deletes a cluster as minikube does",
  async () => {
    const stdout = await coracle.ok(
      `set -e
    eval "$(coracle env --as minikube)"
    minikube start --cpus=4 --addons=metrics-server
    kubectl config use-context minikube
    kubectl create deployment hello --image=nginx
    kubectl expose deployment hello --type=NodePort --port=80
    kubectl wait --for=condition=Available deployment/hello --timeout=120s
    curl --silent --retry 10 --retry-all-errors "$(minikube service hello --url)" | grep title
    minikube stop
    minikube status || echo "status: $?"
    minikube delete
    minikube status || echo "status: $?"`,
      { timeoutMs: 300_000 },
    );
    expect(stdout).toContain("Welcome to nginx!");
    expect(stdout).toContain("status: 7");
    expect(stdout).toContain("status: 85");
  },
);
