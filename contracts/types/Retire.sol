// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

using RetireLib for Retire global;

/// @notice The message with which a committee ends a deployment. It names a height instead of a block, so that operators
/// can sign it in advance, while the light client keeps advancing.
/// @param height Height of the last block.
/// @param committee The committee that signs this message.
struct Retire {
    uint64 height;
    uint64 committee;
}

library RetireLib {
    bytes32 internal constant TYPE_HASH = keccak256("Retire(uint64 height,uint64 committee)");

    function hash(Retire memory self) internal pure returns (bytes32) {
        return keccak256(abi.encode(TYPE_HASH, self.height, self.committee));
    }
}
