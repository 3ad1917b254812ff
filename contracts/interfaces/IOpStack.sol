// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

// The parts of an OP Stack chain's L1 contracts that `SequencerBond` uses.

/// @title IPortal
/// @notice The bridge of a chain. It points to the registry that decides which dispute games are valid for withdrawals.
interface IPortal {
    function anchorStateRegistry() external view returns (IGameRegistry);
}

/// @title IPausable
/// @notice A portal that its guardian can pause. No game is valid meanwhile.
interface IPausable {
    function paused() external view returns (bool);
}

/// @title IGameRegistry
/// @notice The chain's `AnchorStateRegistry`.
interface IGameRegistry {
    /// @notice Whether withdrawals may rely on a game's claim: the chain's own factory created the game, its type was
    /// the respected one, the claim won, and the guardian's veto period is over.
    function isGameClaimValid(IGame game) external view returns (bool);
}

/// @title IGame
/// @notice A dispute game, which may cover one chain or several.
interface IGame {
    /// @notice The output root that the game claims for a chain.
    function rootClaimByChainId(uint256 chainId) external view returns (bytes32);
}
