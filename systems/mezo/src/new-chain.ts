/**
 * Creates a test chain's genesis, settings and keys from inside the cluster. A chart's templates can't: they must give
 * the same result each time. And objects that no release owns are never changed or pruned with one.
 *
 * The objects only fit each other, so they are first stored together, in one Secret. An attempt that follows an
 * interrupted one, or runs beside it, goes on with that draft.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  INSTALLATION_LABEL,
  ifFound,
  ignoreExisting,
  type KubeClient,
  type KubeObject,
  type Resource,
  resources,
  SYSTEM_LABEL,
} from "@coracle/kube";
import { FAUCET_SECRET, SIDECAR_SECRET } from "./backup/context.ts";
import { readText } from "./files.ts";
import { type GeneratedObject, objectsOf, PREFIX } from "./generated-manifests.ts";
import { createTestnet, type TestnetOptions } from "./genesis/testnet.ts";
import { ownName, type Scope } from "./names.ts";

type NewChain = Scope & Pick<TestnetOptions, "chainId" | "hardfork" | "validators">;

const resourceOf = ({ kind }: GeneratedObject) =>
  (kind === "Secret" ? resources.secrets : resources.configMaps) as Resource<KubeObject>;

/** Creates nothing if any part of another chain is there. Resolves with a sentence that says what it did. */
export async function createChain(kube: KubeClient, chain: NewChain): Promise<string> {
  const name = ownName(chain, "mezo-chain-draft");
  if (!(await kube.get(resources.secrets, name).catch(ifFound))) {
    const objects = await generate(chain);
    const present = await firstPresent(
      kube,
      objects.filter(({ metadata }) => !metadata.name.endsWith(SIDECAR_SECRET)),
    );
    if (present) return `The ${present.kind} ${present.metadata.name} exists, so no chain was created.`;
    const stringData = { objects: JSON.stringify(objects) };
    await kube.create(resources.secrets, { metadata: { name }, stringData }).catch(ignoreExisting);
  }
  const { data } = await kube.get(resources.secrets, name);
  const objects: readonly GeneratedObject[] = JSON.parse(Buffer.from(data?.objects ?? "", "base64").toString());
  for (const object of objects) await kube.create(resourceOf(object), labelled(chain, object)).catch(ignoreExisting);
  await kube.delete(resources.secrets, name).catch(ifFound);
  return `The chain is created. The Secret ${ownName(chain, FAUCET_SECRET)} has the words of an account with 1,000 BTC.`;
}

/** The result names no namespace. */
export function labelled({ installation = "mezo" }: Scope, object: GeneratedObject): KubeObject {
  const labels = { [SYSTEM_LABEL]: "mezo", [INSTALLATION_LABEL]: installation };
  return { ...object, metadata: { name: object.metadata.name, labels } };
}

async function firstPresent(kube: KubeClient, objects: readonly GeneratedObject[]) {
  for (const object of objects)
    if (await kube.get(resourceOf(object), object.metadata.name).catch(ifFound)) return object;
  return undefined;
}

async function generate(chain: NewChain): Promise<readonly GeneratedObject[]> {
  const scratch = await mkdtemp(join(tmpdir(), "mezo-"));
  try {
    const dir = join(scratch, "testnet");
    await createTestnet({ ...chain, dir, prefix: PREFIX, domain: "" });
    const metadata = { name: ownName(chain, FAUCET_SECRET) };
    const stringData = { "mnemonic.txt": await readText(join(dir, "mezo-faucet", "mnemonic.txt")) };
    return [{ apiVersion: "v1", kind: "Secret", metadata, stringData }, ...(await objectsOf(dir, chain))];
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}
