import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { ruleApplies } from "../src/deployment/shell-rule.ts";
import { aligned, coracleCommand, kubectlCommand } from "../src/hints.ts";
import { coracleHome, workspaceRoot } from "../src/home.ts";
import { listens } from "../src/readiness/listeners.ts";

const own = coracleHome({});
const other = coracleHome({ CORACLE_HOME: "/my data/c" });

describe("the coracle command in hints", () => {
  it.each([
    [own, {}, workspaceRoot, "./coracle"],
    [own, {}, "/", join(workspaceRoot, "coracle")],
    [own, { PATH: `/bin:${workspaceRoot}` }, "/", "coracle"],
    [other, { CORACLE_HOME: "/my data/c" }, workspaceRoot, "CORACLE_HOME='/my data/c' ./coracle"],
  ])("depends on the working directory, PATH and CORACLE_HOME (%#)", (home, env, cwd, expected) =>
    expect(coracleCommand(home, env, cwd)).toBe(expected),
  );
});

describe("the kubectl command in hints", () => {
  const users = join(homedir(), ".kube/config");
  it.each([
    [undefined, {}, `kubectl --kubeconfig ${own.kubeconfig}`],
    ["staging", {}, "kubectl --context staging"],
    ["my staging", { KUBECONFIG: "/k" }, "KUBECONFIG=/k kubectl --context 'my staging'"],
    ["staging", { KUBECONFIG: own.kubeconfig }, `KUBECONFIG=${users} kubectl --context staging`],
    // A guide may have given this name to the embedded cluster.
    [
      "minikube",
      { KUBECONFIG: `${own.contextsFile}:${own.kubeconfig}` },
      `KUBECONFIG=${own.contextsFile}:${own.kubeconfig}:${users} kubectl --context minikube`,
    ],
    ["staging", { KUBECONFIG: `/k:${own.kubeconfig}` }, `KUBECONFIG=/k:${own.kubeconfig} kubectl --context staging`],
    ["coracle", { KUBECONFIG: own.kubeconfig }, `KUBECONFIG=${own.kubeconfig} kubectl --context coracle`],
  ])("selects the context %s with the environment %o", (context, env, expected) =>
    expect(kubectlCommand({ home: own, context }, env)).toBe(expected),
  );
});

it("trailing comments in hints are aligned", () => {
  expect(aligned(["ab  # one", "a # two", "abcdef", "echo '#'"])).toEqual([
    "ab   # one",
    "a    # two",
    "abcdef",
    "echo '#'",
  ]);
});

it.each([
  ["127.10.240.1", 5555, true],
  ["127.0.0.1", 5555, false],
  ["127.10.240.1", 5556, false],
  // Here the listener is bound to all addresses.
  ["127.10.240.1", 80, false],
  // This is a connection, not a listener.
  ["127.10.240.1", 8080, false],
])("the socket table shows whether a listener is bound to exactly %s:%i", (host, port, expected) => {
  const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 01F00A7F:15B3 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100 0 0 10 0
   1: 00000000:0050 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 2 1 0 100 0 0 10 0
   2: 01F00A7F:1F90 0100007F:D2F0 01 00000000:00000000 00:00000000 00000000     0        0 3 1 0 100 0 0 10 0`;
  expect(listens(table, host, port)).toBe(expected);
});

describe("a system's command after coracle env", () => {
  const rule = { namespace: "n", unless: ["server", "--host"], service: "s", variables: { X_HOST: "{host}" } };
  it.each([
    ["put a b", {}, true],
    ["put a b", { X_HOST: "mine" }, false],
    ["--host=mine put a b", {}, false],
    ["--host mine put a b", {}, false],
    ["server", {}, false],
    ["--help", {}, false],
    ["status --endpoint=a:1", {}, false],
    ["status --data-dir a", {}, false],
    ["", {}, false],
  ])("with the arguments '%s' and the environment %o, looks up its Service: %s", (line, env, expected) =>
    expect(ruleApplies(rule, line.split(" ").filter(Boolean), env)).toBe(expected),
  );
});

it("mojave-sequencer rebuild runs on this machine, since it is needed when no pod serves", () => {
  const { shell } = JSON.parse(readFileSync(join(workspaceRoot, "systems/mojave/package.json"), "utf8")).coracle;
  expect(["rebuild", "status"].map((command) => ruleApplies(shell, [command], {}))).toEqual([false, true]);
});
