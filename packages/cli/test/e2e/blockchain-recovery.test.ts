/** Runs blockchain's page on disaster recovery against a real S3 server. On regtest, the test decides which chain is longer. */
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { hasS3Server, program, root, startS3Server } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { readBackup } from "../../../../systems/blockchain/src/backup/folder.ts";
import { forgetfulDns, install } from "./installation.ts";
import { runPage } from "./page.ts";

const PAGE = "docs/guides/blockchain-disaster-recovery.md";
const SOON = { timeout: 120_000, interval: 300 };

/** Two miners and one webserver, without autoscalers. */
async function copyManifests(to: string): Promise<void> {
  await cp(join(root, "systems/blockchain/k8s"), to, { recursive: true });
  const edit = async (name, from, text) =>
    writeFile(join(to, name), (await readFile(join(to, name), "utf8")).replace(from, text));
  await edit("02-configmap.yaml", '"devnet"', '"regtest"');
  await edit("07-deployment-webserver.yaml", "replicas: 2", "replicas: 1");
  for (const name of ["10-hpa-webserver.yaml", "11-hpa-miner.yaml"])
    await edit(name, /^ {4}name: \w+$/m, "    name: none");
}

it.runIf(program("kubectl") && hasS3Server)(
  "brings the chain and all wallets back into an installation that has mined a longer chain",
  async () => {
    await using s3 = await startS3Server();
    const coracle = await install(forgetfulDns, s3.env);
    onTestFinished(() => coracle.remove());
    const manifests = join(coracle.home, "k8s");
    await copyManifests(manifests);
    const replace = { "s3://acme-backups/prod": await s3.createBucket("chain"), "up blockchain": `up ${manifests}` };
    const kubectl = async (line) => (await coracle.ok(`kubectl -n blockchain ${line}`)).trim();
    const rpc = (pod, line) => kubectl(`exec ${pod} -- blockchain rpc ${line}`);
    const owns = async (pod, wallet, address) =>
      JSON.parse(await rpc(pod, `--wallet ${wallet} getaddressinfo ${address}`)).ismine;
    const removeSecondMiner = async () => {
      await kubectl("scale statefulset miner --replicas=1");
      await expect.poll(() => kubectl("get pods -o name"), SOON).not.toContain("miner-1");
    };

    await coracle.ok(`coracle up ${manifests}`);
    await rpc("webserver-0", "createwallet savings");
    await rpc("webserver-0", `generatetoaddress 101 ${await rpc("webserver-0", "getnewaddress")}`);
    const tip = await rpc("webserver-0", "getbestblockhash");
    const ofSecondMiner = await rpc("miner-1", "getnewaddress");
    await runPage(coracle, PAGE, { section: "Prepare", replace });

    // Only the keys that undeploy.sh saves have this wallet, and its node is gone by then.
    await rpc("miner-1", "createwallet late");
    const late = await rpc("miner-1", "--wallet late getnewaddress");
    await removeSecondMiner();
    expect(await kubectl("exec deploy/blockchain-backup-agent -- blockchain backups now")).toContain(
      "WITHOUT any on the volumes of miner-1",
    );
    const [, importKeys] = /To import: (.*)/.exec(await coracle.ok(`${manifests}/undeploy.sh --all`))!;

    let newer = "";
    await runPage(coracle, PAGE, {
      section: "Recover",
      replace,
      async after(command, output) {
        if (command.endsWith("getbalance")) expect(output).toMatch(/^50$/m);
        if (command !== "coracle up blockchain") return;
        newer = await rpc("miner-0", "getnewaddress");
        await rpc("miner-1", `generatetoaddress 120 ${newer}`);
        await expect.poll(() => rpc("miner-0", "getblockcount"), SOON).toBe("120");
        await removeSecondMiner();
      },
    });
    await rpc("miner-0", "loadwallet default-replaced-1");
    expect(await owns("miner-0", "default-replaced-1", newer)).toBe(true);

    await kubectl("scale statefulset miner --replicas=2");
    await coracle.ok(`${importKeys} --only miner-1 --yes`);
    expect(await rpc("miner-1", "getbestblockhash")).toBe(tip);
    expect(await owns("miner-1", "default", ofSecondMiner)).toBe(true);
    expect(await owns("miner-1", "late", late)).toBe(true);

    await coracle.ok("coracle down blockchain");
    const [, kept] = /restore blockchain --from (\S+)/.exec(await coracle.ok("coracle down blockchain --delete-data"))!;
    const { volumes } = await readBackup(kept);
    const names = volumes.flatMap(({ pod, wallets }) => wallets.map(({ name }) => `${pod}:${name}`));
    expect(names).toEqual(expect.arrayContaining(["miner-0:default", "miner-1:late", "webserver-0:savings"]));
  },
  900_000,
);
