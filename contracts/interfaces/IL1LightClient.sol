// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Certificate} from "../types/Certificate.sol";
import {Checkpoint} from "../types/Checkpoint.sol";
import {Header} from "../types/Header.sol";
import {ILightClient} from "./ILightClient.sol";
import {IRetirable} from "./IRetirable.sol";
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

/// @notice A resume that was applied.
/// @param epoch The epoch that began with it.
/// @param committee The committee that took over.
/// @param height Height of the block after which the network continued.
/// @param blockHash That block's hash.
struct AppliedResume {
    uint64 epoch;
    uint64 committee;
    uint64 height;
    bytes32 blockHash;
}

/// @title IL1LightClient
/// @notice The light client on L1. It reads committees from the stake table, and decides where the network resumes
/// after the client was frozen or its committee expired.
///
/// A committee that is newer than the installed one signs `Resume(epoch, block, committee)`. The block must
/// build on the latest checkpoint, so no posted block is abandoned. After four days, the newest committee takes over.
///
/// A committee can also end the deployment, by signing `Retire(height, committee)`.
interface IL1LightClient is ILightClient, IRetirable {
    event ResumeProposed(
        uint64 indexed epoch,
        uint64 indexed committee,
        bytes32 indexed blockHash,
        uint256 applicableAt
    );
    /// @notice The network continues after `blockHash` with this epoch and this committee.
    event ResumeApplied(uint64 indexed epoch, uint64 indexed committee, bytes32 indexed blockHash);
    /// @notice The client accepts no block above this height, and retires when it reaches it.
    event RetirementScheduled(uint64 indexed height, uint64 indexed committee);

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
    /// @notice The client can be frozen from `stalledAt`, if no handover arrives until then.
    error LightClientNotStalled(uint256 stalledAt);
    /// @notice The deployment ends at `lastHeight`.
    error LightClientAboveLastHeight(uint64 height, uint64 lastHeight);
    /// @notice A running client ends at a handover at or above its checkpoint, and a halted one at its checkpoint.
    error LightClientLastHeightInvalid(uint64 given, uint64 checkpoint);
    error LightClientRetirementNotDue(uint256 dueAt);

    /// @notice Freezes the client if at least a third of the installed committee's weight was slashed more than a day
    /// ago. Validators that have lost all their stake have nothing left to lose, and might sell their keys.
    /// @param members The members of the installed committee, which was created at `createdAt`.
    function freezeSlashed(uint48 createdAt, bytes calldata members) external;

    /// @notice Freezes the client if a newer committee has waited `STALL_PERIOD` for its handover, so that the network
    /// can be resumed before the installed committee expires. Proofs against the checkpoints keep working.
    /// @param committee Any committee that is newer than the installed one.
    /// @param members Its members. It was created at `createdAt`.
    function freezeStalled(uint64 committee, uint48 createdAt, bytes calldata members) external;

    /// @notice Ends the deployment at a height, for good. See `IRetirable`.
    ///
    /// While the client can advance, the installed committee names a handover at or above the latest checkpoint. The
    /// client retires when that block is its checkpoint. Until then, another call can only name a lower height.
    ///
    /// Once the client has been frozen or expired for `RESUME_DELAY`, a committee that could resume it names the latest
    /// checkpoint, and the client retires at once.
    function retire(uint64 height, uint64 committee, Certificate calldata certificate) external;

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

    /// @notice Whether the client was down at any time of this UTC day: frozen, expired, retired, or with a checkpoint
    /// more than a day old. A day in the future is down only if the client is retired.
    function wasDown(uint256 day) external view returns (bool);

    /// @notice The height at which the client retires, or has retired; 2^64 - 1 if none is set.
    function lastHeight() external view returns (uint64);

    /// @notice All applied resumes, oldest first. There is at most one in four days.
    function resumes() external view returns (AppliedResume[] memory);

    function pendingResume() external view returns (PendingResume memory);
    function STAKE_TABLE() external view returns (IStakeTable);
    function RESUME_DELAY() external view returns (uint256);
    function STALL_PERIOD() external view returns (uint256);
}
