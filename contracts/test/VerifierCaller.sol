// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {IConfirmationErrors} from "../interfaces/IConfirmationErrors.sol";
import {IConfirmationVerifier} from "../interfaces/IConfirmationVerifier.sol";
import {BlockProof} from "../types/Confirmation.sol";

/// @notice A user's contract that calls the deployed verifier.
contract VerifierCaller is IConfirmationErrors {
    bytes32 public last;

    function accept(IConfirmationVerifier verifier, BlockProof calldata proof) external {
        last = verifier.verifyBlock(proof);
    }
}
