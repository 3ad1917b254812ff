// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

using ResumeLib for Resume global;

/// @notice The message with which a newer committee takes over an expired or frozen client and chooses where the chain
/// continues.
/// @param epoch Epoch that begins after `blockHash`.
/// @param blockHash The last block that is kept: the light client's checkpoint, or one of its descendants.
/// @param committee Committee of `epoch`, which also signs this message.
struct Resume {
    uint64 epoch;
    bytes32 blockHash;
    uint64 committee;
}

library ResumeLib {
    bytes32 internal constant TYPE_HASH = keccak256("Resume(uint64 epoch,bytes32 block,uint64 committee)");

    function hash(Resume memory self) internal pure returns (bytes32) {
        return keccak256(abi.encode(TYPE_HASH, self.epoch, self.blockHash, self.committee));
    }
}
