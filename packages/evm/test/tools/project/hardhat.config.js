import ethers from "@nomicfoundation/hardhat-ethers";
import networkHelpers from "@nomicfoundation/hardhat-network-helpers";
import testRunner from "@nomicfoundation/hardhat-node-test-runner";

const { RPC_URL, SOLC_PATH, SOLC_VERSION } = process.env;

export default {
  plugins: [ethers, networkHelpers, testRunner],
  // Without a path, Hardhat would download a compiler.
  solidity: { version: SOLC_VERSION, path: SOLC_PATH, settings: { evmVersion: "shanghai" } },
  networks: { coracle: { type: "http", url: RPC_URL } },
  paths: { tests: "hardhat" },
};
