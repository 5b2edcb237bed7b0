/** The stand-ins that `coracle env --as minikube` puts on the PATH, where no cluster runs. */

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, it } from "vitest";
import { stringify } from "yaml";
import { coracleHome } from "../src/home.ts";
import { addContextName } from "../src/stand-in/context.ts";
import { standInFolder } from "../src/stand-in/folders.ts";
import { runStandIn } from "../src/stand-in/run.ts";
import { standIns } from "../src/stand-in/stand-ins.ts";
import { tempDir } from "./temp-dir.ts";

let dir: string;
let notes: string[];
beforeEach(() => {
  notes = [];
  dir = tempDir();
});

function run(line: string) {
  const [program = "", ...args] = line.split(" ");
  const home = coracleHome({ CORACLE_HOME: dir });
  return runStandIn(program, standIns[program]!, args, home, (text) => void notes.push(text));
}

it("a shim reports the options that it ignores, with or without a value", async () => {
  await run("minikube addons enable ingress --memory 4g --force");
  expect(notes).toEqual(["no effect here: --memory, --force"]);
});

it.each([
  ["minikube status", 85, /minikube start/],
  ["minikube addons enable gpu", 10, /does not exist here/],
  ["minikube ssh", 2, /does not know it/],
  ["kind load docker-image", 1, /image names/],
  ["gcloud container clusters delete c", 1, /--quiet/],
  ["docker build -t acme/notes .", 1, /acme\/notes: \{ command:/],
  ["gcloud container clusters create c --num-nodes many", 2, /whole number/],
  ["docker build .", 1, /needs a name/],
])("the shim for %s fails with the real tool's exit code", async (line, exitCode, message) => {
  await expect(run(line)).rejects.toMatchObject({ exitCode, message: expect.stringMatching(message) });
});

it("minikube delete removes the cluster only if it has no other context name", async () => {
  const state = join(dir, "cluster");
  mkdirSync(state);
  expect(await run("minikube delete")).toMatch(/nothing was deleted/);
  await addContextName(coracleHome({ CORACLE_HOME: dir }), "minikube", true);
  // kubectl writes YAML when it changes its current context.
  writeFileSync(join(dir, "contexts"), stringify(JSON.parse(readFileSync(join(dir, "contexts"), "utf8"))));
  await run("minikube update-context -p other");
  expect(await run("kind delete cluster")).toMatch(/nothing was deleted/);
  expect(await run("minikube delete -p other")).toMatch(/also called minikube/);
  expect(existsSync(state)).toBe(true);
  expect(await run("minikube delete --all")).toMatch(/with all its objects/);
  expect(existsSync(state)).toBe(false);
  // This one was there before the guide named it.
  mkdirSync(state);
  await run("minikube update-context");
  expect(await run("minikube delete --all")).toMatch(/also called coracle/);
  expect(existsSync(state)).toBe(true);
});

it("minikube kubectl passes all its options to kubectl", () => {
  writeFileSync(join(dir, "kubectl"), '#!/bin/sh\necho "kubectl" "$@"', { mode: 0o755 });
  const env = { PATH: `${dir}:${process.env.PATH}` };
  const call = (...args) => execFileSync(join(standInFolder("minikube"), "minikube"), args, { env, encoding: "utf8" });
  expect(call("kubectl", "--", "get", "pods", "-A")).toBe("kubectl get pods -A\n");
  expect(call("kubectl", "version", "--client")).toBe("kubectl version --client\n");
});

describe("docker build", () => {
  it("does nothing for an image that is mapped to a local program", async () => {
    writeFileSync(join(dir, "config.yaml"), "images: { acme/notes: { command: [/opt/notes, serve] } }");
    expect(await run("docker build -t acme/notes:1 --tag nginx:1.27 .")).toBe(
      "acme/notes:1: nothing to do. Pods run this machine's notes.\nnginx:1.27: nothing to do. Pods run this machine's nginx.",
    );
  });

  it("does nothing for an image that is mapped to files for volumes", async () => {
    writeFileSync(join(dir, "config.yaml"), "images: { acme/model: { files: /opt/model } }");
    expect(await run("docker build -t acme/model:1 .")).toBe("acme/model:1: nothing to do. Volumes show /opt/model.");
  });
});

it("minikube docker-env adds docker to the PATH and -u removes it, even with an unquoted eval", async () => {
  const [add, remove] = await Promise.all([run("minikube docker-env"), run("minikube docker-env -u")]);
  const script = `before=$PATH; eval $ADD; echo "$MINIKUBE_ACTIVE_DOCKERD"; echo "$PATH" | grep -c /as/docker:
    eval $REMOVE; echo "$MINIKUBE_ACTIVE_DOCKERD"; [ "$PATH" = "$before" ] && echo same`;
  const env = { PATH: "/usr/local/bin:/usr/bin:/bin", ADD: add, REMOVE: remove };
  expect(execFileSync("sh", ["-c", script], { env, encoding: "utf8" })).toBe("minikube\n1\n\nsame\n");
});
