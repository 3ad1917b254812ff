// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";
import {TrieProof} from "@openzeppelin/contracts/utils/cryptography/TrieProof.sol";

/// @title StorageProof
/// @notice Verifies `eth_getProof` proofs of an L1 contract's storage. Each function reverts on an invalid proof. A
/// slot that is zero is not in the trie, so it cannot be proven.
library StorageProof {
    using RLP for bytes;

    /// @dev An account is the list of nonce, balance, storage root and code hash.
    uint256 private constant STORAGE_ROOT = 2;
    /// @dev The lowest first byte of an RLP list.
    bytes1 private constant LIST = 0xc0;

    /// @notice Root of an account's storage.
    function rootOf(bytes32 stateRoot, address account, bytes[] memory proof) internal pure returns (bytes32) {
        bytes memory key = abi.encodePacked(keccak256(abi.encodePacked(account)));
        return RLP.readBytes32(TrieProof.traverse(stateRoot, key, proof).decodeList()[STORAGE_ROOT]);
    }

    /// @notice Value of a storage slot. Its leaf is the value alone or, as EIP-8188 proposes, a list that starts with it.
    function valueOf(bytes32 storageRoot, uint256 slot, bytes[] memory proof) internal pure returns (uint256) {
        bytes memory key = abi.encodePacked(keccak256(abi.encode(slot)));
        bytes memory leaf = TrieProof.traverse(storageRoot, key, proof);
        return leaf[0] < LIST ? leaf.decodeUint256() : RLP.readUint256(leaf.decodeList()[0]);
    }
}
