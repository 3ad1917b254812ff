// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Certificate} from "../types/Certificate.sol";
import {Checkpoint} from "../types/Checkpoint.sol";
import {Header} from "../types/Header.sol";

/// @notice Immutable deployment settings of a light client.
/// @param genesisHash Hash of the network's genesis header: the first checkpoint.
/// @param epochLength Blocks in an epoch.
/// @param maxDrift How far a header may be ahead of this chain's clock, in seconds.
/// @param ringInterval Minimum time between two checkpoints in the ring buffer, in seconds.
struct LightClientConfig {
    bytes32 genesisHash;
    uint48 epochLength;
    uint48 maxDrift;
    uint48 ringInterval;
}

/// @notice A block and the certificate that made it final.
struct Finalization {
    Header header;
    Certificate certificate;
}

/// @notice The state of a light client, packed into one storage slot. Times are in seconds.
/// @param height Height of the latest checkpoint.
/// @param epochShift The offset in FINAL-5: a block's epoch is `(height - 1) / EPOCH_LENGTH + epochShift`.
/// @param committee The installed committee; zero before the first `advance`.
/// @param trustedUntil When trust in this committee ends.
/// @param freshAt The time from which the latest checkpoint's age is measured: its header's timestamp or the time it
/// was posted, whichever is earlier. For genesis, this is the deployment time.
/// @param keptAt When a checkpoint was last written to the ring.
struct ClientState {
    uint48 height;
    uint32 epochShift;
    uint32 committee;
    uint48 trustedUntil;
    uint48 freshAt;
    uint48 keptAt;
}

/// @title ILightClient
/// @notice Lets contracts on this chain verify the finality of Crema blocks. It follows the network by checking the
/// staked committee's certificates, and stores checkpoints against which any older block can be proven.
///
/// A block is accepted iff a quorum of the installed committee signed `finalize` over it. A committee is trusted
/// for U - 7 days after its creation, so that its stake is still liable for what it signs.
///
/// If less than a third of each committee's weight is dishonest, no two conflicting blocks become checkpoints.
/// Proof of a fork freezes the client, and nothing can be proven until it is resumed.
///
/// Nobody is privileged, and nobody can pause the client, change a setting, or make it accept a block without a quorum.
interface ILightClient {
    /* EVENTS */

    /// @notice A committee's keys were written to a file (see `CommitteeFiles`), so its certificates can be checked.
    event CommitteeInstalled(uint208 indexed commitment, address file);
    /// @notice The client now accepts blocks from this committee.
    /// @param epoch The first epoch in which its blocks are accepted.
    event CommitteeTookOver(uint64 indexed committee, uint64 indexed epoch, uint256 trustedUntil);
    /// @notice A block became the latest checkpoint.
    event CheckpointAdvanced(uint64 indexed height, bytes32 indexed blockHash);
    /// @notice The latest checkpoint was also written to this position in the ring.
    event CheckpointKept(uint64 indexed height, uint256 position);
    /// @notice The client was frozen. All checkpoints were deleted, unless it had only stalled.
    event LightClientFroze(uint64 indexed committee);

    /* ERRORS */

    error LightClientConfigInvalid(string field);
    error LightClientFrozen();
    /// @notice Trust in the committee ended at this time.
    error LightClientExpired(uint64 committee, uint256 trustedUntil);
    error LightClientWrongCommittee(uint64 given, uint64 installed);
    /// @notice The committee does not exist, or `install` has not been called for it.
    error LightClientNotInstalled(uint64 committee);
    error LightClientAlreadyInstalled(uint208 commitment);
    error LightClientFileUnknown(uint208 commitment);
    error LightClientHeightNotIncreasing(uint64 given, uint64 latest);
    /// @notice FINAL-5: the height determines the epoch, and a block names the next committee iff it ends its epoch.
    error LightClientMisnumbered(uint64 height, uint64 epoch, uint64 nextCommittee);
    error LightClientNextCommitteeTooOld(uint64 given, uint64 installed);
    /// @notice The next committee must be the newest one that existed in the header's L1 block.
    error LightClientNextCommitteeNotNewest(uint64 given, uint64 l1Number);
    error LightClientFromFuture(uint256 headerTime, uint256 latest);
    /// @notice The signers are not a quorum, the signature is invalid, or the view does not match the block.
    error LightClientCertificateInvalid(bytes32 blockHash);
    error LightClientNoFork(uint64 lowerHeight, uint64 higherHeight);
    error LightClientWrongCheckpoint(bytes32 given, bytes32 stored);
    error LightClientNotInHistory(bytes32 blockHash, bytes32 history);

    /* PERMISSIONLESS FUNCTIONS */

    /// @notice Checks the keys of a committee and writes them to a file. Needed once for each committee before it takes
    /// over. An existing file is replaced if the new one refers to fewer files and does not refer to the existing one.
    /// @param createdAt When the stake table created the committee, in seconds.
    /// @param members As emitted by the stake table (see `CommitteeLib`).
    /// @param newKeys Keys that the new file will hold, 96 bytes each.
    /// @param files Commitments of committees whose files hold the other keys.
    /// @param places Two bytes for each member: 0 for a new key, or i for a key in `files[i - 1]`; then the key's index
    /// in that file.
    function install(
        uint48 createdAt,
        bytes calldata members,
        bytes calldata newKeys,
        uint208[] calldata files,
        bytes calldata places
    ) external returns (uint208 commitment);

    /// @notice Makes a final block the latest checkpoint. If it ends an epoch, the committee that it names takes over. Blocks may
    /// be skipped, except one that hands over to another committee.
    function advance(Header calldata header, Certificate calldata certificate) external;

    /// @notice Freezes the client on proof of a fork: two final blocks that are not on the same chain, or a final block
    /// above a handover to a newer committee than its own. Their committees must both be trusted, and may differ. Both
    /// blocks must follow the client's current epoch numbering.
    /// @param other The ancestor of `higher` at the height of `lower`. Ignored for equal heights or after a handover.
    /// @param proof Inclusion proof of `other` in the history of `higher`.
    function freeze(
        Finalization calldata lower,
        Finalization calldata higher,
        bytes32 other,
        bytes32[] calldata proof
    ) external;

    /// @notice Freezes the client if two of its own checkpoints are not on the same chain. This needs no certificate,
    /// so it works even if the committee that finalized the lower one is no longer trusted.
    /// @param lowerPosition The position of `lower`, see `checkpointAt`.
    /// @param higherPosition The position of `higher`.
    /// @param other The ancestor of `higher` at the height of `lower`.
    /// @param proof Inclusion proof of `other` in the history of `higher`.
    function freezeForked(
        Checkpoint calldata lower,
        uint256 lowerPosition,
        Checkpoint calldata higher,
        uint256 higherPosition,
        bytes32 other,
        bytes32[] calldata proof
    ) external;

    /* VIEWS */

    /// @notice Whether the installed committee is still trusted and has finalized this block, at any height up to the
    /// deployment's end. Reverts if the certificate's bitmap or signature is malformed.
    function isFinal(Header calldata header, Certificate calldata certificate) external view returns (bool);

    /// @notice The hash of a checkpoint, or zero if there is none. Nothing can be proven against a frozen client,
    /// unless it has only stalled or is retired.
    /// @param position 0 to 63 for the ring, 64 for the latest checkpoint.
    function checkpointAt(uint256 position) external view returns (bytes32);

    /// @notice Whether the client is trusted and its latest checkpoint is at most `maxAge` seconds old.
    function isLive(uint256 maxAge) external view returns (bool);

    /// @notice See `ClientState`.
    function freshAt() external view returns (uint256);

    /// @notice The hash of the latest checkpoint, even while the client is frozen. A resume never abandons this block.
    function lastHash() external view returns (bytes32);

    function state() external view returns (ClientState memory);
    function isFrozen() external view returns (bool);
    /// @notice Committees with a lower id are no longer trusted.
    function trustedFrom() external view returns (uint64);
    /// @notice The file with a committee's keys; zero before `install`.
    function fileOf(uint208 commitment) external view returns (address);

    /// @notice EIP-712 domain separator of everything that a committee signs.
    function DOMAIN() external view returns (bytes32);
    /// @notice How long a committee is trusted after its creation, in seconds.
    function TRUST_PERIOD() external view returns (uint256);
    function EPOCH_LENGTH() external view returns (uint48);
    function MAX_DRIFT() external view returns (uint48);
    function RING_INTERVAL() external view returns (uint48);
}
