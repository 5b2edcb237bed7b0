/** Tests the servers behind well-known images, at both isolation levels. */
import { once } from "node:events";
import { request } from "node:http";
import { createServer } from "node:net";
import { program } from "@coracle/testing";
import type { Pod, PodSpec } from "kubernetes-types/core/v1.js";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { addressPlan } from "../../src/network/addresses.ts";
import { preloadEnvironment } from "../../src/network/preload/environment.ts";
import { type Fixture, isolationLevels, isReady, openFixture, testNetwork } from "../kubelet/cluster-fixture.ts";
import { configMap } from "../machinery/support.ts";

const plan = addressPlan(testNetwork);

/** Not every user may bind ports below 1024. */
const mayTakePort80 = await new Promise<boolean>((resolve) => {
  const server = createServer();
  server.on("error", () => resolve(false));
  server.listen(80, plan.pods.at(2000), () => server.close(() => resolve(true)));
});
if (!mayTakePort80) console.warn("SKIPPED: this user may not listen on port 80, so nginx and httpd are not tested");

describe.each(isolationLevels)("imitations of server images, with isolation %s", (level) => {
  let fixture: Fixture;
  beforeAll(async () => {
    const environment = (podIp: string, pod: Pod) => preloadEnvironment({ plan, podIp, pod });
    fixture = await openFixture(level, { preload: { environment } });
  });
  afterAll(() => fixture.close());

  const up = async (name: string, spec: Partial<PodSpec>): Promise<string> => {
    const readinessProbe = {
      tcpSocket: { port: spec.containers?.[0]?.ports?.[0]?.containerPort ?? 80 },
      periodSeconds: 1,
    };
    const containers = (spec.containers ?? []).map((each) => ({ readinessProbe, ...each }));
    await fixture.run(name, { terminationGracePeriodSeconds: 1, ...spec, containers });
    return (await fixture.until(name, isReady)).status?.podIP ?? "";
  };
  const get = async (url: string) => {
    const response = await fetch(url);
    return { status: response.status, text: await response.text() };
  };

  it.runIf(mayTakePort80)("nginx serves its welcome page and the files in its root, and logs requests", async () => {
    const ip = await up("nginx", { containers: [{ name: "main", image: "nginx:1.27" }] });
    expect((await get(`http://${ip}/`)).text).toContain("<title>Welcome to nginx!</title>");
    await fixture.exec("nginx", "sh", "-c", "echo hi from $(hostname) > /usr/share/nginx/html/index.html");
    expect(await get(`http://${ip}/`)).toEqual({ status: 200, text: "hi from nginx\n" });
    expect((await get(`http://${ip}/missing`)).status).toBe(404);
    expect((await get(`http://${ip}/..%2f..%2f..%2f..%2f..%2f..%2f..%2fetc%2fpasswd`)).status).toBe(404);
    await expect.poll(() => fixture.logs("nginx")).toMatch(/"GET \/ HTTP\/1\.1" 200 14 "-" "[^"]+" "-"/);
  });

  it.runIf(mayTakePort80)("nginx serves volumes and reads its configuration", async () => {
    const { registry } = fixture;
    const config = "server { listen 8080; location / { return 200 'configured'; } location /page { root /site; } }";
    await registry.create("configmaps", configMap("site", { page: "mounted" }));
    await registry.create("configmaps", configMap("conf", { "a.conf": config }));
    const ip = await up("site", {
      volumes: [
        { name: "html", configMap: { name: "site" } },
        { name: "conf", configMap: { name: "conf" } },
      ],
      containers: [
        {
          name: "main",
          image: "nginx",
          ports: [{ containerPort: 8080 }],
          volumeMounts: [
            { name: "html", mountPath: "/usr/share/nginx/html" },
            { name: "conf", mountPath: "/etc/nginx/conf.d" },
          ],
        },
      ],
    });
    expect((await get(`http://${ip}:8080/`)).text).toBe("configured");
    const plainIp = await up("html", {
      volumes: [{ name: "html", configMap: { name: "site" } }],
      containers: [
        { name: "main", image: "nginx", volumeMounts: [{ name: "html", mountPath: "/usr/share/nginx/html" }] },
      ],
    });
    expect((await get(`http://${plainIp}/page`)).text).toBe("mounted");
  });

  it.runIf(mayTakePort80)("httpd serves HTTP requests", async () => {
    const ip = await up("httpd", { containers: [{ name: "main", image: "httpd:2.4" }] });
    expect((await get(`http://${ip}/`)).text).toContain("It works!");
  });

  it("whoami, agnhost and echoserver report the request and their host name", async () => {
    const port = (containerPort: number) => [{ containerPort }];
    const whoami = await up("whoami", {
      containers: [{ name: "main", image: "traefik/whoami:v1.10", args: ["--port=8081"], ports: port(8081) }],
    });
    expect((await get(`http://${whoami}:8081/x`)).text).toMatch(
      /^Hostname: whoami\nIP: 127\.[\s\S]*GET \/x HTTP\/1\.1/,
    );
    const agnhost = await up("agnhost", {
      containers: [
        { name: "main", image: "registry.k8s.io/e2e-test-images/agnhost:2.40", args: ["netexec"], ports: port(8080) },
      ],
    });
    expect(await get(`http://${agnhost}:8080/hostname`)).toEqual({ status: 200, text: "agnhost" });
    expect((await get(`http://${agnhost}:8080/echo?code=503&msg=x`)).status).toBe(503);
    const echo = await up("echo", {
      containers: [{ name: "main", image: "registry.k8s.io/echoserver:1.10", ports: port(8080) }],
    });
    expect((await get(`http://${echo}:8080/y`)).text).toContain("real path=/y");
  });

  it("the applications of Kubernetes' tutorials answer as they do there", async () => {
    const tutorial = async (name: string, image: string, port: number, more: object = {}) => {
      const ip = await up(name, { containers: [{ name: "main", image, ports: [{ containerPort: port }], ...more }] });
      return (path: string) => get(`http://${ip}:${port}${path}`);
    };
    const hello = await tutorial("hello", "gcr.io/google-samples/hello-app:2.0", 8080);
    expect((await hello("/")).text).toBe("Hello, world!\nVersion: 2.0.0\nHostname: hello\n");
    const node = await tutorial("node-hello", "gcr.io/google-samples/node-hello:1.0", 8080);
    expect((await node("/")).text).toBe("Hello Kubernetes!");
    const agnhost = { args: ["liveness"] };
    const live = await tutorial("liveness", "registry.k8s.io/e2e-test-images/agnhost:2.40", 8080, agnhost);
    expect(await live("/healthz")).toEqual({ status: 200, text: "ok" });
  });

  it.runIf(mayTakePort80)("a tutorial's proxy survives a path that is not a URL", async () => {
    const image = "gcr.io/google-samples/hello-frontend:1.0";
    const ip = await up("frontend", { containers: [{ name: "main", image }] });
    expect((await get(`http://${ip}//`)).status).toBe(502);
  });

  it("goproxy survives requests that it can't forward", async () => {
    const image = "registry.k8s.io/goproxy:0.1";
    const host = await up("goproxy", { containers: [{ name: "main", image, ports: [{ containerPort: 8080 }] }] });
    const statusOf = (path: string) =>
      new Promise((resolve, reject) =>
        request({ host, port: 8080, path }, ({ statusCode }) => resolve(statusCode))
          .on("error", reject)
          .end(),
      );
    expect(await statusOf("https://name/")).toBe(500);
    expect(await statusOf(`http://${host}:8080/`)).toBe(500);
  });

  it("nc sends and receives datagrams", { timeout: 180_000 }, async () => {
    const agnhost = (name: string, ...args: string[]) => ({
      name,
      image: "registry.k8s.io/e2e-test-images/agnhost:2.40",
      args: ["netexec", ...args],
    });
    const ip = await up("datagrams", {
      containers: [
        { ...agnhost("main"), ports: [{ containerPort: 8080 }] },
        { ...agnhost("silent", "--http-port=8090", "--udp-port=-1"), ports: [{ containerPort: 8090 }] },
      ],
    });
    const run = async (line: string) => (await fixture.exec("datagrams", "sh", "-c", line)).stdout;
    // The server may need more than a second, so the nc that must see its answer has no timeout.
    const asking = new AbortController();
    const wants = { command: ["sh", "-c", `echo hostname | nc -u ${ip} 8081`], stdin: false, tty: false };
    const session = await fixture.kubelet.exec({ namespace: "default", name: "datagrams" }, wants, asking.signal);
    const [[answer], afterSilence] = await Promise.all([
      once(session.stdout, "data"),
      run(`echo unanswered | nc -u -w1 ${ip} 8081 && echo ended`),
    ]);
    asking.abort();
    expect([String(answer), afterSilence]).toEqual(["datagrams", "ended\n"]);
    expect(await run(`nc -zu ${ip} 8081 && echo open; nc -zu ${ip} 8082 || echo closed`)).toBe("open\nclosed\n");
    const listen = "nc -luk -p 8083 > /tmp/got & until nc -zu $0 8083; do :; done";
    const send = "echo sent | nc -u -w0 $0 8083; until [ -s /tmp/got ]; do sleep 0.1; done";
    expect((await fixture.exec("datagrams", "sh", "-c", `${listen}; ${send}; kill $!; cat /tmp/got`, ip)).stdout).toBe(
      "sent\n",
    );
  });

  it("stress allocates the requested memory", async () => {
    const args = ["--vm", "1", "--vm-bytes", "100M", "--vm-hang", "1"];
    await fixture.run("stress", { containers: [{ name: "main", image: "polinux/stress", command: ["stress"], args }] });
    const used = async () => (await fixture.kubelet.usage({ namespace: "default", name: "stress" }))?.[0]?.memoryBytes;
    await expect.poll(used).toBeGreaterThan(100 * 2 ** 20);
  });

  it.runIf(program("redis-server"))("two redis pods on the same port have separate data", async () => {
    const containers = [{ name: "main", image: "redis:7-alpine", ports: [{ containerPort: 6379 }] }];
    await up("redis-a", { containers });
    await up("redis-b", { containers });
    const say = async (pod: string, ...words: string[]) => (await fixture.exec(pod, "redis-cli", ...words)).stdout;
    expect(await say("redis-a", "set", "key", "a")).toBe("OK\n");
    expect(await say("redis-b", "get", "key")).toBe("\n");
    expect(await say("redis-a", "get", "key")).toBe("a\n");
  });
});
