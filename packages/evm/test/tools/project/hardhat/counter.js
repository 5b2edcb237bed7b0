const assert = require("node:assert/strict");
const { ethers } = require("hardhat");
const { loadFixture, time, mine, setBalance, impersonateAccount } = require("@nomicfoundation/hardhat-network-helpers");

async function deployed() {
  return { counter: await ethers.deployContract("Counter", [7]) };
}

describe("Counter", () => {
  it("raises", async () => {
    const { counter } = await loadFixture(deployed);
    await (await counter.raise(5)).wait();
    assert.equal(await counter.value(), 12n);
    assert.equal((await counter.queryFilter("Raised")).length, 1);
  });

  it("is restored by a snapshot, and reports its revert reason", async () => {
    const { counter } = await loadFixture(deployed);
    assert.equal(await counter.value(), 7n);
    await assert.rejects(counter.fail("because"), /because/);
  });

  it("runs on a chain whose block time can be advanced", async () => {
    const before = await time.latest();
    await time.increaseTo(before + 10_000);
    await mine(3, { interval: 60 });
    assert.equal(await time.latest(), before + 10_000 + 1 + 2 * 60);
  });

  it("can be called from impersonated accounts", async () => {
    const { counter } = await loadFixture(deployed);
    const stranger = "0x00000000000000000000000000000000000000aa";
    await setBalance(stranger, 10n ** 18n);
    await impersonateAccount(stranger);
    await (await counter.connect(await ethers.getSigner(stranger)).raise(1)).wait();
    assert.equal(await counter.raisedBy(stranger), 1n);
  });
});
