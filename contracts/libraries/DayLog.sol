// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

using DayLogLib for DayLog global;

/// @notice A set of days, with one bit for each.
struct DayLog {
    mapping(uint256 word => uint256 bits) words;
}

library DayLogLib {
    /// @notice Adds the days from `first` to `last`. It writes one slot for 256 days, so no downtime is too long to log.
    function add(DayLog storage self, uint256 first, uint256 last) internal {
        for (uint256 word = first >> 8; word <= last >> 8; ++word) {
            uint256 bits = type(uint256).max;
            if (word == first >> 8) bits <<= first & 0xff;
            if (word == last >> 8) bits &= type(uint256).max >> (0xff - (last & 0xff));
            self.words[word] |= bits;
        }
    }

    function has(DayLog storage self, uint256 day) internal view returns (bool) {
        return (self.words[day >> 8] >> (day & 0xff)) & 1 != 0;
    }
}
