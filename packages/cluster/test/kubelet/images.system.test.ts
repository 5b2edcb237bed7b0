/** Tests which program runs for each image. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { commandLine, filesOfImage, resolveImage } from "../../src/kubelet/images/resolve.ts";
import { isPlausibleTag } from "../../src/kubelet/images/tags.ts";
import type { Program } from "../../src/kubelet/images/types.ts";
import { wellKnownImages } from "../../src/kubelet/images/well-known.ts";
import { curl, hostsOf } from "../../src/kubelet/programs/curl.ts";
import { matchLocation, parseNginx } from "../../src/kubelet/programs/nginx-config.ts";
import { REAL_CURL } from "../../src/kubelet/programs/types.ts";

const options = {
  table: { system: () => undefined },
  applets: "/applets",
  programs: "/programs",
  hostPath: process.env.PATH ?? "",
};

describe("image tags", () => {
  it.each([
    "latest",
    "1",
    "1.27",
    "1.27.3-alpine3.19",
    "1.36.1-musl",
    "stable-perl",
    "22.04",
    "bookworm-20250101-slim",
    "v1.10",
    "3.12-slim-bookworm",
    "3.13rc1",
    "lts-alpine",
  ])("%s is accepted as a tag that may exist", (tag) => expect(isPlausibleTag(tag)).toBe(true));

  it.each(["nonexistent", "1.161", "does-not-exist", "broken", "1.27-nope", "bad-tag", "latests"])(
    "%s is treated as not found",
    (tag) => expect(isPlausibleTag(tag)).toBe(false),
  );

  it("a version beyond the image's newest is treated as not found", () => {
    expect(isPlausibleTag("9.9.9", 1)).toBe(false);
    expect(() => resolveImage("nginx:99", options)).toThrow(/nginx:99: not found.*`images`/);
  });
});

describe("the files of an image", () => {
  const table = { ...options.table, extra: { "quay.io/acme/model": { files: "/srv/model" } as Program } };

  it("are in the folder that the config file names", () =>
    expect(filesOfImage("quay.io/acme/model:v2", table)).toBe("/srv/model"));

  it("can be mapped without a program, and the error for a missing mapping says what to set", () => {
    const { program } = resolveImage("quay.io/acme/model", { ...options, table });
    expect(() => commandLine({ name: "main" }, program)).toThrow("no command specified");
    expect(() => filesOfImage("quay.io/acme/other", table)).toThrow(/no files on this machine: .*`files`.*`images`/);
  });
});

describe("the image redis on a machine without redis-server", () => {
  const kvstore = { command: ["node", "/opt/kvstore.js"], pathDirs: ["/opt/bin"], hostDirs: ["/opt"] };
  const bare = { ...options, hostPath: "" };

  it("gets kvstore as a stand-in, and keeps the image's command and folder", () => {
    const table = { system: (name) => (name === "kvstore" ? kvstore : undefined) };
    const { program, path, standIn } = resolveImage("redis:7-alpine", { ...bare, table });
    expect(standIn).toEqual({ program: kvstore, message: expect.stringContaining("kvstore stands in") });
    expect(path).toBe("/opt/bin:/programs:/applets:/programs/stand-ins");
    expect(program).toMatchObject({ workingDir: "/data", hostDirs: expect.arrayContaining(["/opt"]) });
    const lineOf = (...args) => commandLine({ name: "main", args }, program).join(" ");
    expect([lineOf(), lineOf("--port", "1"), lineOf("a.conf"), lineOf("sh")]).toEqual([
      "redis-server",
      "redis-server --port 1",
      "redis-server a.conf",
      "sh",
    ]);
  });

  it("fails with advice in a cluster that has no systems", () =>
    expect(() => resolveImage("redis", bare)).toThrow("redis-server, which is not on PATH"));
});

describe("well-known images", () => {
  it.each(Object.entries(wellKnownImages))("%s has a command", (_, row) => {
    expect(commandLine({ name: "main" }, row).length).toBeGreaterThan(0);
  });

  it.each(["busybox:1.36", "docker.io/library/alpine", "registry.k8s.io/pause:3.10"])(
    "%s is in the table of images",
    (image) => {
      expect(resolveImage(image, options).path).toContain("/programs:");
    },
  );

  it("args go to the image's entry point, and a command replaces it", () => {
    const echo = wellKnownImages["http-echo"] ?? expect.fail();
    expect(commandLine({ name: "main", args: ["-text=hi"] }, echo)).toEqual(["http-echo", "-text=hi"]);
    expect(commandLine({ name: "main", command: ["sh"] }, echo)).toEqual(["sh"]);
  });

  it("the image's program is found on this machine, whatever its path in the image", () => {
    const etcd = { command: ["etcd"], executable: "etcd" };
    const line = (file: string) => commandLine({ name: "main", command: [file, "--debug"] }, etcd);
    expect(line("/nowhere/bin/etcd")).toEqual(["etcd", "--debug"]);
    expect(line("/nowhere/bin/other")).toEqual(["/nowhere/bin/other", "--debug"]);
  });
});

describe("nginx's configuration", () => {
  const text = `
    # a comment with { a brace
    upstream api { server api:8080; }
    server {
      listen 8080 default_server;
      listen [::]:8080;
      root /srv/www;
      location / { return 200 "hello {world}\\n"; }
      location /api/ { proxy_pass http://backend:9000/; }
      location = /healthz { access_log off; return 204; }
      location ~ \\.php$ { return 403; }
    }`;

  it("is parsed for the supported directives", () => {
    const [site] = parseNginx(text);
    expect(site).toMatchObject({ ports: [8080], root: "/srv/www" });
    const at = (path: string) => site && matchLocation(site, path);
    expect(at("/x")?.answer).toEqual({ status: 200, text: "hello {world}\n" });
    expect(at("/api/v1")?.proxyPass).toBe("http://backend:9000/");
    expect(at("/healthz")?.answer?.status).toBe(204);
    expect(at("/healthz/x")?.answer?.status).toBe(200);
  });

  it("is parsed without a crash, whatever the text", () => {
    for (const broken of ["", "}", "server {", "server { location", '"', "server { listen ; }"])
      expect(() => parseNginx(broken)).not.toThrow();
  });
});

describe("curl's arguments", () => {
  it.each([
    [["-s", "http://web"], ["web"]],
    [["web:8080/path?x=1"], ["web"]],
    [["-sSf", "-H", "Host: x.example", "-o", "file", "https://user:pw@web.default:8443/"], ["web.default"]],
    [
      ["-X", "POST", "-d", "data", "--max-time", "2", "a", "http://b/"],
      ["a", "b"],
    ],
    [["--fail", "web"], ["web"]],
    [["--version"], []],
  ])("%j name the hosts %j", (args, hosts) => expect(hostsOf(args)).toEqual(hosts));
});

it("curl says why the machine's curl can't be run", async () => {
  vi.stubEnv(REAL_CURL, "/hidden/curl");
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => {
    write.mockRestore();
    vi.unstubAllEnvs();
  });
  expect(await curl.run(["--version"])).toBe(126);
  expect(write).toHaveBeenCalledWith(expect.stringContaining("/hidden/curl ENOENT"));
});
