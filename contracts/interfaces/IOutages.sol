// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Checkpoint} from "../types/Checkpoint.sol";
import {Header} from "../types/Header.sol";

/// @title IOutages
/// @notice Records when the network was down, so that every rollup inserts the same L1 entries at the same position in
/// its input. All entries up to the recorded L1 block come directly after the recorded Crema block, and are included
/// only once.
interface IOutages {
    /// @notice All L1 entries up to `l1Number` come directly after `blockHash`. A later event for the same block replaces it.
    event OutageRecorded(bytes32 indexed blockHash, uint64 indexed height, uint256 l1Number);

    error OutagesWrongCheckpoint(bytes32 given, bytes32 latest);
    error OutagesWrongHeader(bytes32 given, bytes32 required);
    /// @notice Neither the latest checkpoint nor its L1 anchor is old enough.
    error OutagesNone(uint256 freshAt, uint64 l1Number);

    /// @notice Records an outage if the latest checkpoint is a day old, or its L1 anchor is 25 hours and 7,200 blocks old.
    /// This works even while the light client is frozen. Later calls move the recorded L1 block forward.
    function record(Checkpoint calldata latest, Header calldata header) external;

    /// @notice The last L1 block whose entries come directly after this Crema block; zero if there was no outage.
    function l1NumberAfter(bytes32 blockHash) external view returns (uint256);

    /// @notice The number of blocks with an outage.
    function outageCount() external view returns (uint256);
    /// @notice One of those blocks, counted from 0 in the order of their first record.
    function outageAt(uint256 index) external view returns (Checkpoint memory);
}
