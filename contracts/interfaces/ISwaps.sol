// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {ConfirmedTransaction, FinalBlock, IndexProof} from "../types/Confirmation.sol";
import {ILightClient} from "./ILightClient.sol";

/// @notice One side of a swap.
/// @param chainId The chain on which it is paid.
/// @param escrow The `Swaps` contract on that chain.
/// @param payer The account that locks the tokens, and gets them back if the swap fails.
/// @param payee The account that receives the tokens if the swap succeeds.
struct Leg {
    uint64 chainId;
    address escrow;
    address payer;
    address payee;
    address token;
    uint256 amount;
}

/// @notice The terms of a swap, the same on both chains.
/// @param key keccak256 of the secret. Its holder decides the swap by publishing it in namespace 0 in time, or by
/// withholding it.
/// @param until The last Crema block height at which the secret can be published.
struct Swap {
    Leg[2] legs;
    bytes32 key;
    uint64 until;
}

/// @notice Proves whether the secret was published, using the first handover at or above `until`.
struct ClosedProof {
    FinalBlock handover;
    IndexProof index;
}

/// @title ISwaps
/// @notice Escrow for swaps between two chains. One instance is deployed on each chain. Either both legs are paid, or
/// both are refunded. The outcome depends on one fact that both contracts learn from their light clients: whether the
/// secret was published in Crema's namespace 0 at or below height `until`, and after the last handover below `until`.
///
/// Tokens must be plain ERC-20s. `lock` rejects fee-on-transfer tokens. Rebasing tokens can cause a loss of funds.
///
/// The legs can have different outcomes only if the network forks, or if it halts and the resume abandons the
/// block that contains the secret. Only a payee who has not yet called `release` is affected, so call it promptly.
interface ISwaps {
    /// @notice The state of a leg. A leg can be locked only once.
    enum State {
        None,
        Locked,
        Released,
        Refunded
    }

    event SwapLocked(bytes32 indexed swap, uint8 indexed leg, address indexed payer);
    event SwapReleased(bytes32 indexed swap, uint8 indexed leg, address indexed payee);
    event SwapRefunded(bytes32 indexed swap, uint8 indexed leg, address indexed payer);

    /// @notice This leg belongs to a different chain or escrow.
    error SwapsWrongChain(uint64 chainId, address escrow);
    error SwapsNotPayer(address caller, address payer);
    error SwapsWrongState(bytes32 swap, uint8 leg, State state);
    /// @notice The key is a sentinel of the handover index, not the hash of a secret.
    error SwapsKeyInvalid(bytes32 key);
    /// @notice `until` must be a block height above the light client's latest checkpoint, and at most `last`.
    error SwapsEndInvalid(uint64 until, uint64 last);
    /// @notice The light client is frozen, its committee has expired, or its latest checkpoint is too old.
    error SwapsClientStale(uint256 freshAt);
    /// @notice The token charged a fee or transferred a different amount.
    error SwapsAmountWrong(uint256 received, uint256 amount);
    /// @notice The block's height must be between `first` and `last`, inclusive.
    error SwapsWrongHeight(uint64 height, uint64 first, uint64 last);
    error SwapsWrongSecret(bytes32 given, bytes32 key);
    /// @notice The leaf proves neither the presence nor the absence of the secret.
    error SwapsWrongLeaf(bytes32 hash, bytes32 next, bytes32 key);
    error SwapsNotReturnable(address caller, uint256 freshAt);

    /// @notice Moves the payer's tokens into escrow, once per leg. The party that locks second should first check that
    /// the lock on the other chain is confirmed and that the light client there is live.
    function lock(Swap calldata swap, uint8 leg) external;

    /// @notice Pays the payee as soon as a final block contains the secret. Anyone may call it.
    function release(Swap calldata swap, uint8 leg, ConfirmedTransaction calldata secret) external;

    /// @notice Pays the payee or refunds the payer, depending on the next handover's index. Anyone may call it, and
    /// there is no deadline. However, building the proof requires all of the epoch's namespace 0 data, which only
    /// archives keep for longer than a few weeks.
    function close(Swap calldata swap, uint8 leg, ClosedProof calldata proof) external;

    /// @notice Refunds the payer. The payee may call it at any time. The payer may call it only after the light client
    /// has accepted no block for 60 days, or has retired before the swap's window began, since the tokens would otherwise
    /// be locked forever.
    function giveBack(Swap calldata swap, uint8 leg) external;

    /// @param id keccak256(abi.encode(swap)).
    function stateOf(bytes32 id, uint8 leg) external view returns (State);
    function LIGHT_CLIENT() external view returns (ILightClient);
}
