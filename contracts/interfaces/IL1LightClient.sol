// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Certificate} from "../types/Certificate.sol";
import {Checkpoint} from "../types/Checkpoint.sol";
import {Header} from "../types/Header.sol";
import {ILightClient} from "./ILightClient.sol";
import {IStakeTable} from "./IStakeTable.sol";

/// @notice A resume that is waiting to be applied; all zero if there is none.
/// @param committee The committee that certified it.
/// @param epoch The epoch that begins with it.
/// @param applicableAt The earliest time at which it can be applied, in seconds.
/// @param height Height of the block after which the network continues.
/// @param freshAt That block's `freshAt`.
/// @param blockHash That block's hash.
/// @param checkpoint That block's checkpoint, hashed.
struct PendingResume {
    uint64 committee;
    uint64 epoch;
    uint48 applicableAt;
    uint48 height;
    uint48 freshAt;
    bytes32 blockHash;
    bytes32 checkpoint;
}

/// @title IL1LightClient
/// @notice The light client on L1. It reads committees from the stake table, and decides where the network resumes
/// after the client was frozen or its committee expired.
///
/// A committee that is newer than the installed one signs `Resume(epoch, block, committee)`. The block must
/// build on the latest checkpoint, so no posted block is abandoned. After four days, the newest committee takes over.
interface IL1LightClient is ILightClient {
    event ResumeProposed(
        uint64 indexed epoch,
        uint64 indexed committee,
        bytes32 indexed blockHash,
        uint256 applicableAt
    );
    /// @notice The network continues after `blockHash` with this epoch and this committee.
    event ResumeApplied(uint64 indexed epoch, uint64 indexed committee, bytes32 indexed blockHash);

    error LightClientAnchorFromFuture(uint64 l1Number, uint256 blockNumber);
    error LightClientWrongMembers(uint208 given, uint208 installed);
    error LightClientTooFewSlashed(uint256 slashedWeight, uint256 totalWeight);
    /// @notice A resume is possible only while the client is frozen or its committee has expired.
    error LightClientStillTrusted(uint256 trustedUntil);
    error LightClientCommitteeNotNewer(uint64 given, uint64 installed);
    error LightClientResumeEpochOutOfBounds(uint64 epoch, uint256 least, uint256 most);
    /// @notice A resume by a newer committee, or a later one by the same committee, is pending.
    error LightClientResumeSuperseded(uint64 committee, uint64 epoch);
    error LightClientNoPendingResume();
    error LightClientResumeNotDue(uint256 applicableAt);

    /// @notice Freezes the client if at least a third of the installed committee's weight was slashed more than a day
    /// ago. Validators that have lost all their stake have nothing left to lose, and might sell their keys.
    /// @param members The members of the installed committee, which was created at `createdAt`.
    function freezeSlashed(uint48 createdAt, bytes calldata members) external;

    /// @notice Proposes where the network continues. Replaces a pending proposal by an older committee, or by the same
    /// committee for a lower epoch. A newer committee that confirms the pending block and epoch does not restart the
    /// delay.
    /// @param epoch The epoch that begins after `from`.
    /// @param from Header of the last block that is kept.
    /// @param committee The signing committee: any trusted committee that is newer than the installed one.
    /// @param latest The latest checkpoint.
    /// @param proof Inclusion proof of the latest checkpoint in the history of `from`; empty if they are the same
    /// block.
    function resume(
        uint64 epoch,
        Header calldata from,
        uint64 committee,
        Certificate calldata certificate,
        Checkpoint calldata latest,
        bytes32[] calldata proof
    ) external;

    /// @notice Applies the pending resume, four days after it was proposed. The newest committee takes over.
    function applyResume() external;

    /// @notice Returns a lower bound on the network's epoch at an L1 timestamp, based on the blocks posted so far.
    function epochAt(uint48 time) external view returns (uint64);

    function pendingResume() external view returns (PendingResume memory);
    function STAKE_TABLE() external view returns (IStakeTable);
    function RESUME_DELAY() external view returns (uint256);
}
