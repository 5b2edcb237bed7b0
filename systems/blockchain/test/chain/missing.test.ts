/** Which blocks are fetched next, towards a branch that replaces a long part of the active one. */
import { expect, it } from "vitest";
import { missingBlocks } from "../../src/chain/navigation.ts";
import { HeaderArchive } from "../../src/chain/store/header-archive.ts";
import { Entry } from "../../src/chain/tree/entry.ts";
import { HeaderTree } from "../../src/chain/tree/tree.ts";
import { genesis, makeLine } from "./support/blocks.ts";

function plant(tree: HeaderTree, length: number): Entry[] {
  let parent = tree.genesis;
  return makeLine(genesis, length).map(({ header }) => {
    parent = new Entry(header, parent);
    tree.add(parent);
    return parent;
  });
}

function treeOfHeight(height: number): HeaderTree {
  const tree = new HeaderTree(new Entry(genesis.header, undefined), new HeaderArchive(undefined, 0));
  tree.blockStored(tree.genesis, 1);
  tree.setActive(tree.genesis);
  for (const entry of plant(tree, height)) {
    tree.blockStored(entry, 1);
    tree.setTip(entry);
  }
  return tree;
}

it("a branch without blocks has the best header once the longer active one is invalidated", () => {
  const tree = treeOfHeight(4);
  const branch = plant(tree, 2);
  tree.fail(tree.at(1));
  while (tree.tip !== tree.goal()) tree.setTip(tree.tip.parent);
  expect(missingBlocks(tree, 10, tree.best)).toEqual(branch);
});

it("the download window of 1,024 blocks covers a whole branch that forks far below the tip", () => {
  const tree = treeOfHeight(1100);
  const branch = plant(tree, 1101);
  const target = branch.at(-1)!;
  expect(missingBlocks(tree, 2000, target)).toEqual(branch.slice(0, 1024));
  // The first block is late: no more are stored out of order.
  for (const entry of branch.slice(1, 1024)) tree.blockStored(entry, 1);
  expect(missingBlocks(tree, 2000, target)).toEqual(branch.slice(0, 1));
  tree.blockStored(branch[0]!, 1);
  expect(missingBlocks(tree, 2000, target)).toEqual(branch.slice(1024));
  for (const entry of branch.slice(1024)) tree.blockStored(entry, 1);
  expect(missingBlocks(tree, 2000, target)).toEqual([]);
  expect(tree.goal()).toBe(target);
});
