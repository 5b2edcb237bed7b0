/** The cluster checks of `coracle doctor`. A rule reports nothing if the user may not read the facts it needs. */

import { trustedNetworks } from "@coracle/base/request-guard";
import type { KubeObject } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Service } from "kubernetes-types/core/v1.js";
import type { Ingress, NetworkPolicy } from "kubernetes-types/networking/v1.js";
import type { DeployedObject } from "../deployment/deployment.ts";
import { dataRules } from "./data-rules.ts";
import { publicImages } from "./public-images.ts";
import type { ClusterFacts, Rule, SystemFacts } from "./types.ts";
import { workloadRules } from "./workload-rules.ts";

/** The first version that has everything the manifests use, such as `unhealthyPodEvictionPolicy`. */
const MIN_MINOR_VERSION = 26;
const ARCHITECTURES = ["amd64", "arm64"];
const POLICY_ENFORCING_PLUGINS = /calico|canal|cilium|antrea|weave-net|kube-router|ovn|azure-npm|aws-node|netd|romana/;
const LOAD_BALANCER_CONTROLLERS =
  /metallb|svclb|kube-vip|cloud-controller|load-balancer-controller|cilium-operator|purelb|openelb/;

const ofKindIn = ({ items }: Pick<SystemFacts, "items">, kind: string): readonly DeployedObject[] =>
  items.filter(({ object }) => object.kind === kind);

/** The names of the systems with an object of that kind for which `matches` holds, joined by commas; "" if none. */
const systemsWith = (
  { systems }: ClusterFacts,
  kind: string,
  matches: (item: DeployedObject) => boolean = () => true,
): string =>
  systems
    .filter((system) => ofKindIn(system, kind).some(matches))
    .map(({ name }) => name)
    .join(", ");

const isDefault = ({ metadata }: KubeObject): boolean =>
  metadata?.annotations?.["storageclass.kubernetes.io/is-default-class"] === "true";

const needsDefaultClass = ({ object }: DeployedObject): boolean =>
  ((object as StatefulSet).spec?.volumeClaimTemplates ?? []).some(({ spec }) => spec?.storageClassName === undefined);

export const clusterRules: Readonly<Record<string, Rule<ClusterFacts>>> = {
  version: ({ version: { major, minor } }) =>
    major <= 1 &&
    minor < MIN_MINOR_VERSION && {
      level: "fault",
      what: `Kubernetes is ${major}.${minor}`,
      means: `the manifests need 1.${MIN_MINOR_VERSION} or later`,
      fix: "upgrade the cluster",
    },
  kinds: ({ unknownKinds }) =>
    unknownKinds.map(({ system, message }) => ({
      level: "fault",
      what: message,
      means: `${system} can't be applied`,
      fix: "upgrade the cluster, or install what serves this kind",
    })),
  rights: ({ missingRights, kubectl }) =>
    missingRights.length > 0 && {
      level: "fault",
      what: `you may not ${missingRights.slice(0, 5).join(", ")}${missingRights.length > 5 ? `, and ${missingRights.length - 5} more` : ""}`,
      means: "coracle up is refused in the middle",
      fix: `ask an administrator: ${kubectl} create clusterrolebinding NAME --clusterrole=admin --user=YOU`,
    },
  storage(facts) {
    const { storageClasses, kubectl } = facts;
    const systems = systemsWith(facts, "StatefulSet", needsDefaultClass);
    if (storageClasses === undefined || systems === "" || storageClasses.some(isDefault)) return [];
    const name = storageClasses[0]?.metadata?.name;
    const patch = `'{"metadata":{"annotations":{"storageclass.kubernetes.io/is-default-class":"true"}}}'`;
    return {
      level: "fault",
      what: name ? "no storage class is the default" : "there is no storage class",
      means: `the PVCs of ${systems} wait for ever`,
      fix: name
        ? `${kubectl} patch storageclass ${name} -p ${patch}`
        : "install a provisioner, such as https://github.com/rancher/local-path-provisioner",
    };
  },
  policies: ({ controllers, isEmbedded }) =>
    !isEmbedded &&
    controllers !== undefined &&
    !controllers.some((name) => POLICY_ENFORCING_PLUGINS.test(name)) && {
      level: "warning",
      what: "no network plug-in is known here that enforces NetworkPolicies",
      means: "whoever reaches a pod reaches all its ports, and the drills partition, minority and one-way cut nothing",
      fix: "install one that does, such as Calico or Cilium",
    },
  publicPods({ nodes = [], systems }) {
    const isPrivate = trustedNetworks("none");
    const range = nodes
      .flatMap(({ podRanges = [] }) => podRanges)
      .find((each) => !isPrivate({ remoteAddress: each.split("/")[0] }));
    if (range === undefined || !systems.some(({ name }) => ["kvstore", "whitewater"].includes(name))) return [];
    return {
      level: "warning",
      what: `pods have public addresses, such as ${range}`,
      means: "a store without a password takes its own /16 or /56 for the cluster, which may be too much or too little",
      fix: "set a password, or set TRUSTED_NETWORKS to the range of all pods",
    };
  },
  apiPort(facts) {
    // A policy that allows 6443, the API's usual port, is meant to let pods reach the API.
    const blocksApi = ({ object }: DeployedObject): boolean =>
      facts.apiPorts.some((port) => !reachesApi(object as NetworkPolicy, port)) &&
      reachesApi(object as NetworkPolicy, 6443);
    const systems = systemsWith(facts, "NetworkPolicy", blocksApi);
    if (systems === "") return [];
    return {
      level: "fault",
      what: `the API server listens on port ${facts.apiPorts.join(", ")}`,
      means: `the NetworkPolicies of ${systems} keep the pods from it, so nobody is ever elected`,
      fix: "add the port beside 6443 in the files networkpolicy.yaml",
    };
  },
  balancers(facts) {
    const { hasLoadBalancer, controllers, isEmbedded, kubectl } = facts;
    const systems = systemsWith(facts, "Service", ({ object }) => (object as Service).spec?.type === "LoadBalancer");
    const isKnown =
      isEmbedded || hasLoadBalancer !== false || controllers?.some((name) => LOAD_BALANCER_CONTROLLERS.test(name));
    if (isKnown || systems === "") return [];
    return {
      level: "warning",
      what: "nothing here is known to give load balancers an address",
      means: `clients outside the cluster don't reach ${systems}`,
      fix: `forward a port: ${kubectl} port-forward -n NAMESPACE service/NAME :PORT`,
    };
  },
  ingress(facts) {
    const classes = facts.ingressClasses?.map(({ metadata }) => metadata?.name);
    const isServed = ({ object }: DeployedObject): boolean => {
      const wanted = (object as Ingress).spec?.ingressClassName;
      return wanted === undefined ? (classes ?? []).length > 0 : (classes ?? []).includes(wanted);
    };
    const systems = systemsWith(facts, "Ingress", (item) => !isServed(item));
    if (classes === undefined || systems === "") return [];
    return {
      level: "warning",
      what: classes.length === 0 ? "there is no ingress controller" : `its ingress classes are ${classes.join(", ")}`,
      means: `the Ingresses of ${systems} get no address`,
      fix: "install a controller, or name one of its classes as ingressClassName",
    };
  },
  metrics(facts) {
    const systems = systemsWith(facts, "HorizontalPodAutoscaler");
    if (facts.hasMetrics || systems === "") return [];
    return {
      level: "warning",
      what: "the metrics API is not there",
      means: `the autoscalers of ${systems} do nothing`,
      fix: `${facts.kubectl} apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml`,
    };
  },
  dns: ({ dnsEndpoints, kubectl }) =>
    dnsEndpoints === 0 && {
      level: "fault",
      what: "the cluster's DNS has no ready pod",
      means: "pods don't find each other by name",
      fix: `look at it: ${kubectl} describe pods -n kube-system -l k8s-app=kube-dns`,
    },
  architecture: ({ nodes = [] }) =>
    nodes
      .filter(({ architecture }) => !ARCHITECTURES.includes(architecture))
      .map(({ name, architecture }) => ({
        level: "warning",
        what: `${name} is of architecture ${architecture}`,
        means: `images are for ${ARCHITECTURES.join(" and ")}: pods that come there don't start`,
        fix: "build the images for it, or keep the pods away by a nodeSelector",
      })),
  images: ({ isEmbedded, systems, nodes }) =>
    !isEmbedded &&
    publicImages(
      systems.flatMap(({ items }) => items),
      nodes,
    ),
  ...workloadRules,
  ...dataRules,
};

/** Whether this policy allows pods to connect to that port on any address. */
function reachesApi({ spec }: NetworkPolicy, port: number): boolean {
  if (!spec?.policyTypes?.includes("Egress")) return true;
  return (spec.egress ?? []).some(
    ({ to = [], ports = [] }) =>
      to.length === 0 &&
      (ports.length === 0 ||
        ports.some(({ port: first, endPort }) => Number(first) <= port && port <= (endPort ?? Number(first)))),
  );
}
