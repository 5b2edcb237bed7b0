import { INSTALLATION_LABEL, nameOf } from "@coracle/kube";
import { expect, it } from "vitest";
import { CONTAINER, findMembers, usedClaims } from "../../src/backup/members.ts";

const setNames = { blockchain: "miner", miner: "miner-miner", "my-data": "my-data-miner" };
const spec = { replicas: 1, template: { spec: { containers: [{ name: CONTAINER }] } } };
const objects = {
  pods: [],
  statefulsets: Object.entries(setNames).map(([installation, name]) => ({
    metadata: { name, labels: name === "miner" ? {} : { [INSTALLATION_LABEL]: installation } },
    spec,
  })),
  persistentvolumeclaims: Object.values(setNames).map((app) => ({
    metadata: { name: `miner-wallets-${app}-0`, labels: { app } },
  })),
};

it.each(Object.entries(setNames))(
  "the installation %s has only the pods and volumes of %s",
  async (installation, set) => {
    const context = { installation, kube: { list: async ({ plural }) => ({ items: objects[plural] }) } };
    expect((await findMembers(context)).map(({ name }) => name)).toEqual([`${set}-0`]);
    expect((await usedClaims(context)).map(nameOf)).toEqual([`miner-wallets-${set}-0`]);
  },
);
