// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Checkpoint} from "../types/Checkpoint.sol";
import {IL1Block} from "./IL1Block.sol";
import {ClientState, ILightClient} from "./ILightClient.sol";
import {IRetirable} from "./IRetirable.sol";

/// @notice Immutable settings that identify the network's L1 to a light client on another chain.
/// @param l1Block The contract on this chain that provides L1 block hashes.
/// @param chainId Chain id of L1.
/// @param stakeTable The `StakeTable` on L1.
/// @param lightClient The `L1LightClient` on L1.
/// @param unbonding The stake table's unbonding period U, in seconds.
struct RemoteL1 {
    IL1Block l1Block;
    uint64 chainId;
    address stakeTable;
    address lightClient;
    uint48 unbonding;
}

/// @title IRemoteLightClient
/// @notice The light client on a chain that knows the hashes of L1 blocks. Contracts use it like the one on L1, through
/// `ILightClient`.
///
/// Committees are verified with storage proofs of the stake table on L1, so no committee can invent its successor.
///
/// L1 is authoritative. The client starts frozen, until `adopt` gives it the state of the client on L1. It then follows the
/// network by checking certificates, and can be ahead of L1. After a freeze or a halt, `adopt` applies L1's decision.
interface IRemoteLightClient is ILightClient, IRetirable {
    /// @notice L1 storage can now be proven against this block.
    event L1BlockNoted(bytes32 indexed l1Hash);
    /// @notice This committee was proven to exist in the stake table on L1.
    event CommitteeLearned(uint64 indexed committee, uint208 commitment);

    /// @notice `note` was not called while this was the newest L1 block known to this chain.
    error LightClientL1BlockUnknown(bytes32 l1Hash);
    error LightClientCommitteeKnown(uint64 committee);
    /// @notice The proven L1 state does not supersede this client's state.
    /// @param l1 State of the client on L1, without its timestamps.
    /// @param l1Time Timestamp of the L1 block, in seconds.
    error LightClientNothingToAdopt(ClientState l1, bool isL1Frozen, uint256 l1Time);
    /// @notice Only an L1 block from `earliest` or later can lift a freeze or bring a resume.
    error LightClientL1BlockTooOld(uint256 l1Time, uint256 earliest);

    /// @notice Remembers the hash of the newest L1 block that this chain knows, for later proofs.
    function note() external returns (bytes32 l1Hash);

    /// @notice Imports a committee from the stake table with a storage proof.
    /// @param l1Header An L1 block that was noted, RLP-encoded.
    /// @param account Proof of the stake table's account, as returned by `eth_getProof`.
    /// @param slot Proof of the storage slot with the committee.
    function learn(bytes calldata l1Header, bytes[] calldata account, uint64 id, bytes[] calldata slot) external;

    /// @notice Copies the state of the client on L1. This is possible after deployment, after a resume, and when the L1
    /// client is frozen, retired or ahead. If only this client is frozen, the L1 block must be from at least a day after the
    /// freeze. A block that lifts a freeze or brings a resume must be at most an hour old. Unless the L1 client is frozen
    /// or retired, its committee must already be installed here. A retirement is copied for good.
    /// @param l1Header An L1 block that was noted, RLP-encoded.
    /// @param account Proof of the account of L1's client.
    /// @param slots Proofs of its storage slots 0, 1 and 2.
    /// @param latest Its latest checkpoint. Ignored if L1's client is frozen and not retired.
    function adopt(
        bytes calldata l1Header,
        bytes[] calldata account,
        bytes[][3] calldata slots,
        Checkpoint calldata latest
    ) external;

    /// @notice Returns the L1 block that created a committee and its commitment, or zeros before `learn`.
    function committee(uint64 id) external view returns (uint48 createdBlock, uint208 commitment);
    /// @notice When this client was last frozen, in seconds. The freeze may have been lifted since.
    function frozenAt() external view returns (uint48);
    /// @notice Whether L1 storage can be proven against this L1 block.
    function isNoted(bytes32 l1Hash) external view returns (bool);

    function L1_BLOCK() external view returns (IL1Block);
    /// @notice The address of the stake table on L1.
    function STAKE_TABLE() external view returns (address);
    /// @notice The address of the light client on L1.
    function L1_LIGHT_CLIENT() external view returns (address);
}
