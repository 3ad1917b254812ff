// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Attendance} from "./Attendance.sol";
import {IAttendance} from "./interfaces/IAttendance.sol";
import {ILightClient} from "./interfaces/ILightClient.sol";
import {IStakeTable} from "./interfaces/IStakeTable.sol";
import {Leases} from "./Leases.sol";

/// @title FurtherLeases
/// @notice A `Leases` contract that is added to a running network, for more capacity or another price. Nodes honour it
/// once their rules name it. The older contracts keep selling, so number n starts its ids at n * 2^32 + 1.
contract FurtherLeases is Leases {
    constructor(
        IStakeTable stakeTable,
        ILightClient lightClient,
        uint64 capacity,
        uint256 price,
        uint32 number
    ) Leases(stakeTable, lightClient, capacity, price) {
        if (number == 0) revert LeasesConfigInvalid();
        newest = uint256(number) << ID_BITS;
    }

    /// @dev The contracts of release 0.1.0 have no `Attendance`. One that is made here decides pay, but cannot remove seats.
    function _attendanceOf(IStakeTable stakeTable, ILightClient lightClient) internal override returns (IAttendance) {
        IAttendance shared = super._attendanceOf(stakeTable, lightClient);
        return address(shared) != address(0) ? shared : new Attendance(stakeTable, lightClient);
    }
}
