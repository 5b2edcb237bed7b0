/**
 * Common images that run as one of Coracle's imitations (see ../programs) or as a program of this machine. To add one,
 * add a row. The key is the last part of the image's name.
 */
import type { Program } from "./types.ts";

export interface WellKnownImage extends Program {
  /** The program that must be on PATH. */
  readonly needs: string;
  /** The workspace program that does the work of `needs` if this machine lacks that: `STAND_IN NEEDS ARGS...`. */
  readonly standIn?: string;
  /** Busybox's tools come before the host's, as in the image itself. */
  readonly prefersApplets?: boolean;
  /** The highest major version that exists. A higher one counts as mistyped, and its pull fails. */
  readonly newest?: number;
  /** The variable that tells the program the image's tag, if its output depends on it. */
  readonly tagVariable?: string;
}

const shell: WellKnownImage = { needs: "sh", command: [], args: ["sh"], prefersApplets: true, user: 0 };
const bash: WellKnownImage = { needs: "bash", command: [], args: ["bash"], user: 0 };

const HTML = "/usr/share/nginx/html";
const CONF = "/etc/nginx/conf.d";
const nginx: WellKnownImage = {
  needs: "nginx",
  command: [],
  args: ["nginx", "-g", "daemon off;"],
  // Pass the folders as variables: without a private root, mount paths in variables are translated to their real
  // location.
  env: { NGINX_HTML: HTML, NGINX_CONF: CONF },
  ownDirs: [HTML, CONF],
  newest: 1,
  user: 0,
};

const tutorialApp = (name: string): WellKnownImage => ({ needs: "tutorial-app", command: ["tutorial-app", name] });

const HTDOCS = "/usr/local/apache2/htdocs";

export const wellKnownImages: Readonly<Record<string, WellKnownImage>> = {
  busybox: { ...shell, newest: 1 },
  alpine: { ...shell, newest: 3 },
  debian: bash,
  ubuntu: bash,
  bash: { ...bash, prefersApplets: true },
  nginx,
  "nginx-slim": nginx,
  "nginx-unprivileged": { ...nginx, env: { ...nginx.env, NGINX_PORT: "8080" }, user: 101 },
  httpd: {
    needs: "httpd-foreground",
    command: [],
    args: ["httpd-foreground"],
    env: { APACHE_HTDOCS: HTDOCS },
    ownDirs: [HTDOCS],
    workingDir: "/usr/local/apache2",
    newest: 2,
    user: 0,
  },
  node: { needs: "node", command: [], args: ["node"], user: 0 },
  python: { needs: "python3", command: [], args: ["python3"], newest: 3, user: 0 },
  perl: { needs: "perl", command: [], args: ["perl", "-de0"], newest: 5, user: 0 },
  redis: {
    needs: "redis-server",
    standIn: "kvstore",
    flagsGoTo: "redis-server",
    command: [],
    args: ["redis-server"],
    ownDirs: ["/data"],
    workingDir: "/data",
    newest: 8,
  },
  valkey: { needs: "redis-server", command: [], args: ["redis-server"], ownDirs: ["/data"], workingDir: "/data" },
  curl: { needs: "curl", command: ["curl"] },
  kubectl: { needs: "kubectl", command: ["kubectl"] },
  etcd: { needs: "etcd", command: ["etcd"] },
  pause: { needs: "sleep", command: ["sleep", "2147483647"] },
  "http-echo": { needs: "http-echo", command: ["http-echo"] },
  agnhost: { needs: "agnhost", command: ["agnhost"], args: ["pause"] },
  echoserver: { needs: "echoserver", command: ["echoserver"] },
  "echo-server": { needs: "echoserver", command: ["echoserver"] },
  liveness: { needs: "agnhost", command: ["agnhost", "liveness"] },
  serve_hostname: { needs: "agnhost", command: ["agnhost", "serve-hostname"] },
  dnsutils: bash,
  "jessie-dnsutils": bash,
  busyboxplus: shell,
  stress: { needs: "vish-stress", command: ["vish-stress"] },
  "hello-app": { ...tutorialApp("hello-app"), tagVariable: "HELLO_APP_VERSION" },
  "node-hello": tutorialApp("node-hello"),
  "hello-go-gke": tutorialApp("hello-go-gke"),
  "hello-frontend": tutorialApp("hello-frontend"),
  "hpa-example": tutorialApp("hpa-example"),
  goproxy: tutorialApp("goproxy"),
  whoami: { needs: "traefik-whoami", command: ["traefik-whoami"] },
};
