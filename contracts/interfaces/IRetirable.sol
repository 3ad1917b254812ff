// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

/// @title IRetirable
/// @notice How a light client ends. A retired client accepts no block, certificate, freeze or resume, and is never live
/// again. Proofs against its checkpoints stay valid for good.
///
/// The clients of release 0.1.0 do not have this interface, so a call to one of them reverts.
interface IRetirable {
    /// @notice The client has ended, and the checkpoint at this height is its last.
    event LightClientRetired(uint64 indexed height);

    error LightClientEnded(uint64 height);

    function isRetired() external view returns (bool);
}
