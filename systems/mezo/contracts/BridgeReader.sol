// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.24;

import {BitcoinBridge} from "./BitcoinBridge.sol";

/// Reads all that the sidecar needs for hundreds of withdrawals in one `eth_call`, and so from one block. It is never
/// deployed: its constructor returns the answer in place of code. It knows both versions of the bridge.
contract BridgeReader {
    /// The answer has 0 for each number that is not paid, and otherwise its `payoutOf`, or 1 in the first version. That
    /// version can't list its validators either, so the answer has those among `accounts`.
    constructor(BitcoinBridge bridge, uint256[] memory numbers, address[] memory accounts) {
        // No answer if the bridge is newer than the block.
        bytes memory answer = address(bridge).code.length == 0 ? bytes("") : read(bridge, numbers, accounts);
        assembly {
            return(add(answer, 32), mload(answer))
        }
    }

    function read(BitcoinBridge bridge, uint256[] memory numbers, address[] memory accounts)
        private
        view
        returns (bytes memory)
    {
        uint256 mezoChainId;
        uint256 asOf;
        try bridge.mezoChainId() returns (uint256 id) {
            (mezoChainId, asOf, accounts) = (id, bridge.validatorsAsOf(), bridge.validators());
            for (uint256 i = 0; i < numbers.length; i++) {
                numbers[i] = uint256(bridge.payoutOf(numbers[i]));
            }
        } catch {
            for (uint256 i = 0; i < accounts.length; i++) {
                if (!bridge.isBridgeValidator(accounts[i])) accounts[i] = address(0);
            }
            for (uint256 i = 0; i < numbers.length; i++) {
                numbers[i] = bridge.confirmedUnlocks(numbers[i]) ? 1 : 0;
            }
        }
        uint256 held = bridge.tbtcToken().balanceOf(address(bridge));
        uint256 threshold = bridge.attestationThreshold();
        address token = address(bridge.tbtcToken());
        return abi.encode(block.chainid, token, mezoChainId, held, threshold, asOf, accounts, numbers);
    }
}
