// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Statement} from "../types/Statement.sol";
import {IAttendance} from "./IAttendance.sol";
import {IL1LightClient} from "./IL1LightClient.sol";

/// @notice Two statements that contradict each other, and the keys that signed them. Each can be a vote by one key or a
/// certificate by many.
/// @param both Keys that signed both statements, 96 bytes each. Their validators are slashed.
/// @param onlyFirst Other keys whose signatures over the first statement are part of `signature`.
/// @param onlySecond The same for the second statement.
/// @param signature Sum of all these signatures, as a G2 point in EIP-2537 encoding.
struct Evidence {
    Statement first;
    Statement second;
    bytes both;
    bytes onlyFirst;
    bytes onlySecond;
    bytes32[8] signature;
}

/// @title ISlasher
/// @notice Decides whether evidence is valid. `StakeTable` decides what a slash costs.
///
/// The offences by one key in one (epoch, view): S1 `notarize` for two blocks, S2 `finalize` for two blocks, S3 `nullify`
/// and `finalize`, S4 `notarize` and `finalize` for different blocks. S5: two resumes of one epoch with different
/// blocks. Statements by different keys, or from different views, are never compared.
interface ISlasher {
    error SlasherNoOffence();
    /// @notice EVID-3: evidence expires, so that old offences cannot be saved up and published together.
    error SlasherEvidenceTooOld(uint64 epoch, uint64 oldest);
    error SlasherKeyLengthInvalid(uint256 given);
    error SlasherKeyUnknown(bytes32 keyHash);
    error SlasherSignatureInvalid();
    /// @notice Every accused validator was already slashed, or its key is not liable.
    error SlasherNobodySlashed();

    /// @notice Slashes the validators of all keys in `both` that are still liable. Anyone may call it. The caller
    /// receives a quarter of each bond.
    /// @return slashed The number of validators slashed.
    function slash(Evidence calldata evidence) external returns (uint256 slashed);

    function LIGHT_CLIENT() external view returns (IL1LightClient);
    /// @notice The contract that may remove dead seats. The slasher creates it, and the stake table finds it here.
    function ATTENDANCE() external view returns (IAttendance);
}
