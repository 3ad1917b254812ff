// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Merkle} from "../libraries/Merkle.sol";

using HandoverIndexLib for IndexLeaf global;

/// @notice A leaf in a handover's index of namespace 0. It proves either when some data was published there since the
/// previous handover, or that it was not published.
/// @param hash keccak256 of the data, without its envelope.
/// @param next The next greater hash in the index; 2^256 - 1 if there is none.
/// @param height Height of the first block that contains the data. The first leaf has a zero hash and the height of the
/// previous handover.
struct IndexLeaf {
    bytes32 hash;
    bytes32 next;
    uint64 height;
}

library HandoverIndexLib {
    /// @notice The namespace reserved for a handover's index. Under version 1, it is empty in all other blocks.
    uint64 internal constant NAMESPACE = type(uint64).max;
    /// @notice The namespace that is indexed.
    uint64 internal constant LISTED = 0;

    /// @notice Leaf of the tree that `envelope` commits to.
    function leaf(IndexLeaf calldata self) internal pure returns (bytes32) {
        return Merkle.leaf(abi.encode(self.hash, self.next, self.height));
    }

    /// @notice Builds a handover's only transaction in `NAMESPACE`.
    function envelope(uint64 size, bytes32 root) internal pure returns (bytes memory) {
        return abi.encodePacked(bytes1(0x00), Merkle.sized(size, root));
    }
}
