// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {ReentrancyGuardTransient} from "@openzeppelin/contracts/utils/ReentrancyGuardTransient.sol";

import {ILightClient} from "./interfaces/ILightClient.sol";
import {IRetirable} from "./interfaces/IRetirable.sol";
import {ClosedProof, ISwaps, Leg, Swap} from "./interfaces/ISwaps.sol";
import {Confirmation} from "./libraries/Confirmation.sol";
import {ConfirmedTransaction} from "./types/Confirmation.sol";
import {HandoverIndexLib, IndexLeaf} from "./types/HandoverIndex.sol";
import {Header} from "./types/Header.sol";

/// @title Swaps
/// @notice See `ISwaps`.
contract Swaps is ISwaps, ReentrancyGuardTransient {
    using SafeERC20 for IERC20;

    /// @dev If the light client has not advanced for this long, its committee has expired and `release` would fail.
    uint256 private constant LOCK_AGE_MAX = 14 days;
    uint256 private constant RETURN_AGE = 60 days;
    /// @dev How far `until` may be ahead of the light client, in blocks. This is several days even on the fastest
    /// network. The limit protects users who mistake `until` for a timestamp and would lock their tokens for decades.
    uint64 private constant AHEAD_MAX = 1_000_000;
    /// @dev Zero and this value are the sentinels of the handover index. No leaf can prove whether they were published.
    bytes32 private constant LAST_KEY = bytes32(type(uint256).max);

    ILightClient public immutable LIGHT_CLIENT;
    uint64 private immutable EPOCH_LENGTH;

    /// @inheritdoc ISwaps
    mapping(bytes32 id => mapping(uint8 leg => State)) public stateOf;

    constructor(ILightClient lightClient) {
        LIGHT_CLIENT = lightClient;
        EPOCH_LENGTH = lightClient.EPOCH_LENGTH();
    }

    /// @inheritdoc ISwaps
    function lock(Swap calldata swap, uint8 leg) external nonReentrant {
        Leg calldata side = swap.legs[leg];
        if (side.chainId != block.chainid || side.escrow != address(this)) {
            revert SwapsWrongChain(side.chainId, side.escrow);
        }
        if (msg.sender != side.payer) revert SwapsNotPayer(msg.sender, side.payer);
        if (!LIGHT_CLIENT.isLive(LOCK_AGE_MAX)) revert SwapsClientStale(LIGHT_CLIENT.freshAt());
        if (swap.key == 0 || swap.key == LAST_KEY) revert SwapsKeyInvalid(swap.key);
        uint64 height = LIGHT_CLIENT.state().height;
        uint64 last = height + AHEAD_MAX;
        if (swap.until <= height || swap.until > last) revert SwapsEndInvalid(swap.until, last);
        bytes32 id = _move(swap, leg, State.None, State.Locked);
        emit SwapLocked(id, leg, side.payer);

        IERC20 token = IERC20(side.token);
        uint256 before = token.balanceOf(address(this));
        token.safeTransferFrom(side.payer, address(this), side.amount);
        // The balance must have grown by the leg's amount, even if the token re-entered another function. Re-entering
        // `lock` is blocked, because one deposit would then be credited to two legs.
        uint256 received = token.balanceOf(address(this)) - before;
        if (received != side.amount) revert SwapsAmountWrong(received, side.amount);
    }

    /// @inheritdoc ISwaps
    function release(Swap calldata swap, uint8 leg, ConfirmedTransaction calldata secret) external {
        uint64 height = secret.finalBlock.proof.header.height;
        // SWAP-1: a secret from before the last handover is not in the index that `close` reads.
        uint64 first = _lastHandoverBefore(swap.until) + 1;
        if (height < first || height > swap.until) revert SwapsWrongHeight(height, first, swap.until);
        bytes32 given = keccak256(Confirmation.checkConfirmed(LIGHT_CLIENT, HandoverIndexLib.LISTED, secret));
        if (given != swap.key) revert SwapsWrongSecret(given, swap.key);

        _release(swap, leg);
    }

    /// @inheritdoc ISwaps
    function close(Swap calldata swap, uint8 leg, ClosedProof calldata proof) external {
        Header calldata header = Confirmation.checkFinal(LIGHT_CLIENT, proof.handover);
        uint64 due = _lastHandoverBefore(swap.until) + EPOCH_LENGTH;
        if (header.height != due) revert SwapsWrongHeight(header.height, due, due);
        Confirmation.checkIndex(header, proof.index);
        IndexLeaf calldata leaf = proof.index.leaf;
        bool isPublished = leaf.hash == swap.key;
        if (!isPublished && (leaf.hash > swap.key || leaf.next <= swap.key)) {
            revert SwapsWrongLeaf(leaf.hash, leaf.next, swap.key);
        }

        if (isPublished && leaf.height <= swap.until) _release(swap, leg);
        else _refund(swap, leg);
    }

    /// @inheritdoc ISwaps
    function giveBack(Swap calldata swap, uint8 leg) external {
        Leg calldata side = swap.legs[leg];
        if (msg.sender != side.payee) {
            uint256 freshAt = LIGHT_CLIENT.freshAt();
            if (msg.sender != side.payer || (block.timestamp < freshAt + RETURN_AGE && !_isAfterEnd(swap))) {
                revert SwapsNotReturnable(msg.sender, freshAt);
            }
        }

        _refund(swap, leg);
    }

    /// @dev Whether the client has retired before the swap's window began, so that no secret can ever be proven.
    function _isAfterEnd(Swap calldata swap) private view returns (bool) {
        // A client of release 0.1.0 reverts.
        try IRetirable(address(LIGHT_CLIENT)).isRetired() returns (bool isRetired) {
            return isRetired && swap.until != 0 && _lastHandoverBefore(swap.until) >= LIGHT_CLIENT.state().height;
        } catch {
            return false;
        }
    }

    function _release(Swap calldata swap, uint8 leg) private {
        Leg calldata side = swap.legs[leg];
        bytes32 id = _move(swap, leg, State.Locked, State.Released);
        emit SwapReleased(id, leg, side.payee);
        IERC20(side.token).safeTransfer(side.payee, side.amount);
    }

    function _refund(Swap calldata swap, uint8 leg) private {
        Leg calldata side = swap.legs[leg];
        bytes32 id = _move(swap, leg, State.Locked, State.Refunded);
        emit SwapRefunded(id, leg, side.payer);
        IERC20(side.token).safeTransfer(side.payer, side.amount);
    }

    /// @dev Reverts unless the leg is in the state `from`.
    function _move(Swap calldata swap, uint8 leg, State from, State to) private returns (bytes32 id) {
        id = keccak256(abi.encode(swap));
        State state = stateOf[id][leg];
        if (state != from) revert SwapsWrongState(id, leg, state);
        stateOf[id][leg] = to;
    }

    /// @dev Handovers occur at multiples of `EPOCH_LENGTH`, however the epochs are numbered. `lock` rejects an `until`
    /// of 0.
    function _lastHandoverBefore(uint64 height) private view returns (uint64) {
        return ((height - 1) / EPOCH_LENGTH) * EPOCH_LENGTH;
    }
}
