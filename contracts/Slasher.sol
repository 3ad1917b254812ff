// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Attendance} from "./Attendance.sol";
import {IAttendance} from "./interfaces/IAttendance.sol";
import {Evidence, ISlasher} from "./interfaces/ISlasher.sol";
import {IL1LightClient} from "./interfaces/IL1LightClient.sol";
import {IStakeTable} from "./interfaces/IStakeTable.sol";
import {BLS} from "./libraries/BLS.sol";
import {Domain} from "./types/Domain.sol";

/// @title Slasher
/// @notice See `ISlasher`.
///
/// One sum proves every signature, because the two statements differ and every key in the three lists has a proof of
/// possession. For the same reason, a rogue key cannot cancel out an honest one.
contract Slasher is ISlasher {
    IStakeTable public immutable STAKE_TABLE;
    IL1LightClient public immutable LIGHT_CLIENT;
    IAttendance public immutable ATTENDANCE;
    uint48 private immutable UNBONDING;
    bytes32 private immutable DOMAIN;

    constructor(IStakeTable stakeTable, IL1LightClient lightClient) {
        STAKE_TABLE = stakeTable;
        LIGHT_CLIENT = lightClient;
        ATTENDANCE = new Attendance(stakeTable, lightClient);
        UNBONDING = stakeTable.UNBONDING();
        DOMAIN = lightClient.DOMAIN();
    }

    function slash(Evidence calldata evidence) external returns (uint256 slashed) {
        if (!evidence.first.contradicts(evidence.second)) revert SlasherNoOffence();
        uint64 oldest = LIGHT_CLIENT.epochAt(uint48(block.timestamp - UNBONDING));
        if (evidence.first.epoch < oldest) revert SlasherEvidenceTooOld(evidence.first.epoch, oldest);

        (bytes32[4] memory both, bytes32[] memory keyHashes) = _sum(evidence.both);
        (bytes32[4] memory onlyFirst, ) = _sum(evidence.onlyFirst);
        (bytes32[4] memory onlySecond, ) = _sum(evidence.onlySecond);
        bool isSigned = BLS.verifyBoth(
            BLS.add(both, onlyFirst),
            Domain.digest(DOMAIN, evidence.first.hash()),
            BLS.add(both, onlySecond),
            Domain.digest(DOMAIN, evidence.second.hash()),
            evidence.signature
        );
        if (!isSigned) revert SlasherSignatureInvalid();

        for (uint256 i = 0; i < keyHashes.length; ++i) {
            if (STAKE_TABLE.slash(keyHashes[i], msg.sender)) ++slashed;
        }
        if (slashed == 0) revert SlasherNobodySlashed();
    }

    /// @dev Adds up keys, all of which must be registered.
    function _sum(bytes calldata keys) private view returns (bytes32[4] memory sum, bytes32[] memory keyHashes) {
        if (keys.length % BLS.KEY_BYTES != 0) revert SlasherKeyLengthInvalid(keys.length);
        keyHashes = new bytes32[](keys.length / BLS.KEY_BYTES);
        for (uint256 i = 0; i < keyHashes.length; ++i) {
            keyHashes[i] = BLS.addKey(sum, keys, i * BLS.KEY_BYTES);
            if (STAKE_TABLE.keyOf(keyHashes[i]).id == 0) revert SlasherKeyUnknown(keyHashes[i]);
        }
    }
}
