/** Starts Kubernetes' own control plane on loopback, without any kubelet. */
import { execFileSync, spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "@coracle/testing";

const host = "127.0.0.1";

const kubeconfig = (server) => `apiVersion: v1
kind: Config
clusters: [{name: coracle, cluster: {server: "${server}", insecure-skip-tls-verify: true}}]
users: [{name: coracle, user: {token: admin}}]
contexts: [{name: coracle, context: {cluster: coracle, user: coracle}}]
current-context: coracle
`;

/** Resolves with the text of a kubeconfig and a function that stops everything. `dir` is an empty folder. */
export async function startControlPlane(programs, dir) {
  const [api, client, peer, manager, scheduler] = await freePorts(5);
  const openssl = (...args) => execFileSync("openssl", args, { cwd: dir, stdio: "ignore" });
  openssl("genrsa", "-out", "accounts.key", "2048");
  openssl("rsa", "-in", "accounts.key", "-pubout", "-out", "accounts.pub");
  openssl(..."req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.crt -subj /CN=ca -days 30".split(" "));
  writeFileSync(join(dir, "tokens.csv"), 'admin,kubernetes-admin,,"system:masters"\n');
  const config = kubeconfig(`https://${host}:${api}`);
  writeFileSync(join(dir, "kubeconfig"), config);
  const children = [];
  const run = (name, flags) =>
    children.push(spawn(join(programs, name), flags.trim().split(/\s+/), { cwd: dir, stdio: "ignore" }));
  const kubectl = (...args) =>
    execFileSync("kubectl", ["--kubeconfig", "kubeconfig", ...args], { cwd: dir, stdio: "ignore" });
  const until = async (...args) => {
    for (let tries = 1; ; tries++)
      try {
        return kubectl(...args);
      } catch (error) {
        if (tries === 100) throw error;
        await delay(500);
      }
  };
  const stop = () => children.reverse().forEach((child) => void child.kill());
  process.once("exit", stop);
  const store = `http://${host}:${client}`;
  run(
    "etcd",
    `--data-dir etcd --listen-client-urls ${store} --advertise-client-urls ${store}
    --listen-peer-urls http://${host}:${peer} --initial-advertise-peer-urls http://${host}:${peer}
    --initial-cluster default=http://${host}:${peer} --unsafe-no-fsync`,
  );
  // Nothing ever connects to the advertised address, which is one for documentation.
  run(
    "kube-apiserver",
    `--etcd-servers ${store} --bind-address ${host} --secure-port ${api} --cert-dir api
    --advertise-address 192.0.2.1 --endpoint-reconciler-type none --service-cluster-ip-range 10.0.0.0/16
    --service-account-key-file accounts.pub --service-account-signing-key-file accounts.key
    --service-account-issuer https://kubernetes.default.svc --client-ca-file ca.crt
    --token-auth-file tokens.csv --authorization-mode Node,RBAC --allow-privileged=true`,
  );
  await until("get", "--raw", "/readyz");
  const own = (port, name) => `--kubeconfig kubeconfig --bind-address ${host} --secure-port ${port} --cert-dir ${name}`;
  run(
    "kube-controller-manager",
    `${own(manager, "manager")} --leader-elect=false --node-monitor-grace-period 87600h
    --service-account-private-key-file accounts.key --root-ca-file ca.crt
    --cluster-signing-cert-file ca.crt --cluster-signing-key-file ca.key`,
  );
  run("kube-scheduler", `${own(scheduler, "scheduler")} --leader-elect=false`);
  await until("get", "serviceaccount", "default");
  return { kubeconfig: config, stop };
}
