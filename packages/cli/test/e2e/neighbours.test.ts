/** Two stores in one cluster. No command for one touches the other, and every deletion can be undone as it says. */
import { program } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { forgetfulDns, type Installation, install } from "./installation.ts";

describe.runIf(program("kubectl"))("kvstore in the namespaces kvstore and shop", () => {
  let coracle: Installation;
  const client = (namespace: string, words: string) =>
    coracle.ok(`eval "$(coracle env -n ${namespace})"; kvstore ${words}`);
  const read = async (namespace: string) => (await client(namespace, "read owner")).trim();
  const follow = (output: string, hint: string) => coracle.ok(new RegExp(`${hint}.*?: (.*)`).exec(output)[1]);

  beforeAll(async () => {
    coracle = await install(forgetfulDns);
    await coracle.ok("coracle up kvstore");
    expect(await coracle.ok("coracle up kvstore -n shop")).toContain("env --namespace shop");
    await client("kvstore", "put owner production");
    await client("shop", "put owner shop");
  });
  afterAll(() => coracle?.remove());

  it("restores the store in the context's namespace", async () => {
    const inShop = `KUBECONFIG=${coracle.home}/shop`;
    await coracle.ok(
      `cp $KUBECONFIG ${coracle.home}/shop; ${inShop} kubectl config set-context coracle --namespace shop`,
    );
    await coracle.ok(`${inShop} coracle backup kvstore --context coracle`);
    expect(await coracle.ok("coracle backups kvstore -n shop")).toMatch(/CronJob's PVC\n {2}kvstore-.*kvbackup/);
    for (const namespace of ["kvstore", "shop"]) await client(namespace, "put owner later");
    await coracle.ok(`${inShop} coracle restore kvstore --context coracle --yes`);
    expect([await read("kvstore"), await read("shop")]).toEqual(["later", "shop"]);
  });

  it("replaces a member's disk", async () => {
    const volumes = async () => (await coracle.ok("kubectl get pvc -n shop -o jsonpath={..volumeName}")).split(" ");
    const before = await volumes();
    await coracle.ok("coracle replace-disk kvstore kvstore-2 -n shop --yes");
    expect((await volumes()).filter((name) => !before.includes(name))).toHaveLength(1);
  });

  it("keeps a final backup, and the volume with the earlier ones", async () => {
    expect(await coracle.ok("coracle down kvstore -n shop --delete-data --dry-run")).toContain("What would be lost");
    const output = await coracle.ok("coracle down kvstore -n shop --delete-data");
    expect(await coracle.ok("kubectl get namespaces")).not.toContain("shop");
    expect(output).toContain("volumes of backup-pvc are retained");
    await coracle.ok("coracle up kvstore -n shop");
    await follow(output.replace(" --from ", " --yes --from "), "To bring it back");
    expect([await read("kvstore"), await read("shop")]).toEqual(["later", "shop"]);
  });

  it("retains the volumes of a store that is down already", async () => {
    await coracle.ok("coracle down kvstore -n shop");
    await follow(await coracle.ok("coracle down kvstore -n shop --delete-data"), "To bring them back");
    await coracle.ok("coracle up kvstore -n shop");
    expect(await read("shop")).toBe("shop");
  });

  it("does not replace the last disk", async () => {
    await coracle.ok("kubectl scale -n shop statefulset/kvstore --replicas 1");
    await coracle.ok("kubectl wait -n shop --for delete pod/kvstore-1 pod/kvstore-2 --timeout 120s");
    const { code, stderr } = await coracle.sh("coracle replace-disk kvstore kvstore-0 -n shop --yes");
    expect([code, stderr]).toEqual([1, expect.stringMatching(/What would be lost.*Nothing was changed/s)]);
  });

  it("keeps nothing with --no-backup", async () => {
    const output = await coracle.ok("coracle down kvstore -n shop --delete-data --no-backup --json");
    expect(JSON.parse(output)).toMatchObject({ dataDeleted: true, kept: [] });
  });

  it("brings a deleted cluster back", async () => {
    await follow(await coracle.ok("coracle cluster delete --yes"), "To undo");
    await coracle.ok("coracle up kvstore");
    expect(await read("kvstore")).toBe("later");
  });
});
