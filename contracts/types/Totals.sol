// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

/// @title TotalsLib
/// @notice From version 2 of the protocol, the last transaction of a handover's record has the envelope
/// `0x00 | 0x02 | n times (led u32 | produced u32)`. For each member, in the order of the committee index, it counts the
/// views that the member led since the committee took over, and those of them that produced a final block.
library TotalsLib {
    /// @notice The namespace of a handover's record. Under version 1, users can write to it.
    uint64 internal constant NAMESPACE = type(uint64).max - 1;

    bytes2 private constant PREFIX = 0x0002;
    uint256 private constant MEMBER_BYTES = 8;

    /// @notice Whether an envelope holds the totals of a committee with `size` members.
    function fits(bytes calldata envelope, uint256 size) internal pure returns (bool) {
        return envelope.length == PREFIX.length + size * MEMBER_BYTES && bytes2(envelope) == PREFIX;
    }

    /// @notice Reads one member's totals.
    /// @param index Its committee index, below the size.
    function totalsAt(bytes calldata envelope, uint256 index) internal pure returns (uint32 led, uint32 produced) {
        uint64 both = uint64(bytes8(envelope[PREFIX.length + index * MEMBER_BYTES:]));
        return (uint32(both >> 32), uint32(both));
    }
}
