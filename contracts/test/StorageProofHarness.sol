// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {StorageProof} from "../libraries/StorageProof.sol";

/// @title StorageProofHarness
/// @notice Exposes the proof of an account.
contract StorageProofHarness {
    function rootOf(bytes32 stateRoot, address account, bytes[] calldata proof) external pure returns (bytes32) {
        return StorageProof.rootOf(stateRoot, account, proof);
    }
}
