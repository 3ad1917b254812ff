// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {IGame, IGameRegistry, IPausable, IPortal} from "../interfaces/IOpStack.sol";

/// @title OpStackDouble
/// @notice Portal and registry of an OP Stack chain, with the conditions that the real registry puts on a claim.
contract OpStackDouble is IPortal, IPausable, IGameRegistry {
    uint256 public constant VETO_TIME = 3.5 days;

    bool public isPaused;
    uint256 public retiredAt;
    mapping(IGame game => bool) public isRegistered;
    mapping(IGame game => bool) public isBlacklisted;

    event GameStarted(GameDouble game);

    function start(uint256[] calldata chainIds, bytes32[] calldata outputs, bool isRespected) external {
        GameDouble game = new GameDouble(chainIds, outputs, isRespected);
        isRegistered[game] = true;
        emit GameStarted(game);
    }

    function blacklist(IGame game) external {
        isBlacklisted[game] = true;
    }

    function retireGames() external {
        retiredAt = block.timestamp;
    }

    function setPaused(bool isOn) external {
        isPaused = isOn;
    }

    function paused() external view returns (bool) {
        return isPaused;
    }

    function anchorStateRegistry() external view returns (IGameRegistry) {
        return this;
    }

    function isGameClaimValid(IGame game) external view returns (bool) {
        GameDouble double = GameDouble(address(game));
        if (!isRegistered[game] || isBlacklisted[game] || isPaused || double.createdAt() <= retiredAt) return false;
        bool isFinal = double.resolvedAt() != 0 && block.timestamp - double.resolvedAt() > VETO_TIME;
        return double.isRespected() && double.isClaimTrue() && isFinal;
    }
}

/// @title GameDouble
/// @notice A dispute game about one or several chains, whose outcome the test decides.
contract GameDouble is IGame {
    uint256 public immutable createdAt = block.timestamp;
    bool public immutable isRespected;
    uint256 public resolvedAt;
    bool public isClaimTrue;
    mapping(uint256 chainId => bytes32) private _outputs;

    error GameDoubleUnknownChain(uint256 chainId);

    constructor(uint256[] memory chainIds, bytes32[] memory outputs, bool isRespected_) {
        for (uint256 i = 0; i < chainIds.length; ++i) _outputs[chainIds[i]] = outputs[i];
        isRespected = isRespected_;
    }

    function resolve(bool isTrue) external {
        (resolvedAt, isClaimTrue) = (block.timestamp, isTrue);
    }

    function rootClaimByChainId(uint256 chainId) external view returns (bytes32 output) {
        output = _outputs[chainId];
        if (output == 0) revert GameDoubleUnknownChain(chainId);
    }
}
