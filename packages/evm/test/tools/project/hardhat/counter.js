import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { network } from "hardhat";

const { ethers, networkHelpers: helpers } = await network.create();
const { time } = helpers;

async function deployed() {
  return { counter: await ethers.deployContract("Counter", [7]) };
}

describe("Counter", () => {
  it("raises", async () => {
    const { counter } = await helpers.loadFixture(deployed);
    await (await counter.raise(5)).wait();
    assert.equal(await counter.value(), 12n);
    assert.equal((await counter.queryFilter("Raised")).length, 1);
  });

  it("is restored by a snapshot, and reports its revert reason", async () => {
    const { counter } = await helpers.loadFixture(deployed);
    assert.equal(await counter.value(), 7n);
    await assert.rejects(counter.fail("because"), /because/);
  });

  it("runs on a chain whose block time can be advanced", async () => {
    const before = await time.latest();
    await time.increaseTo(before + 10_000);
    await helpers.mine(3, { interval: 60 });
    assert.equal(await time.latest(), before + 10_000 + 1 + 2 * 60);
  });

  it("can be called from impersonated accounts", async () => {
    const { counter } = await helpers.loadFixture(deployed);
    const stranger = "0x00000000000000000000000000000000000000aa";
    await helpers.setBalance(stranger, 10n ** 18n);
    await helpers.impersonateAccount(stranger);
    await (await counter.connect(await ethers.getSigner(stranger)).raise(1)).wait();
    assert.equal(await counter.raisedBy(stranger), 1n);
  });
});
