// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.24;

import {BitcoinBridge} from "./BitcoinBridge.sol";

/// Asks a bridge of either version for many payouts in one transaction. It has no rights and leaves no code behind: its
/// constructor does the work.
contract PayoutBatch {
    error PayoutFailed(uint256 number);

    /// Leaves out numbers that somebody has paid meanwhile. A trial is for `eth_call`: it goes on after a payout that
    /// fails, and returns for each whether it was made.
    constructor(BitcoinBridge bridge, uint256[] memory numbers, bytes[] memory calls, bool isTrial) {
        bool[] memory made = new bool[](calls.length);
        for (uint256 i = 0; i < calls.length; i++) {
            if (bridge.confirmedUnlocks(numbers[i])) continue;
            (made[i],) = address(bridge).call(calls[i]);
            // Otherwise the estimate of gas would be the amount with which payouts fail.
            if (!made[i] && !isTrial) revert PayoutFailed(numbers[i]);
        }
        bytes memory result = isTrial ? abi.encode(made) : bytes("");
        assembly {
            return(add(result, 32), mload(result))
        }
    }
}
