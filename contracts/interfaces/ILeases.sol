// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";

import {IAttendance} from "./IAttendance.sol";
import {ILightClient} from "./ILightClient.sol";
import {IStakeTable} from "./IStakeTable.sol";

/// @notice A lease, with its current submitter. All zero if there is none.
/// @param refunded Bit i is set once day `first + i` was refunded.
struct Lease {
    address owner;
    uint64 bytesPerSecond;
    uint32 first;
    bytes32 submitter;
    uint64 namespace;
    uint32 last;
    uint32 refunded;
}

/// @title ILeases
/// @notice Sells guaranteed bandwidth in a namespace and pays the committee for it. A lease gives no right to the
/// namespace, and cannot keep others out: a fifth of the network's capacity is never leased.
///
/// A day costs `price * 86400 * r * C² / ((C - L) * (C - L - r))` for the rate r, where C is the leasable
/// capacity and L the capacity already leased, rounded up. As a result, nobody can buy the last byte, and splitting an order
/// never makes it cheaper. The committee gets `price * 86400 * r`; the rest is burned when the day is settled.
///
/// Nobody pays for a day on which the light client was down: `refund` returns its whole cost.
///
/// Days are counted from 1970, in UTC.
interface ILeases {
    /// @notice Nodes read this from finalized L1 blocks.
    event Leased(
        uint256 indexed id,
        uint64 indexed namespace,
        address indexed owner,
        bytes32 submitter,
        uint64 bytesPerSecond,
        uint256 first,
        uint256 last
    );
    event SubmitterChanged(uint256 indexed id, bytes32 submitter);
    /// @notice All days up to and including `day` are settled.
    /// @param paid The amount paid to the committee.
    /// @param burned The payouts for skipped members, for missed views and for days that were not claimed in time.
    event CommitteePaid(uint64 indexed committee, uint256 day, uint256 paid, uint256 burned);
    event LeaseRefunded(uint256 indexed id, address indexed owner, uint256 amount);

    error LeasesConfigInvalid();
    error LeasesRateTooLow(uint64 given, uint256 required);
    error LeasesDaysInvalid(uint256 first, uint256 last, uint256 earliest, uint256 latest);
    /// @notice On this day, a lease must be smaller than `free` bytes a second.
    error LeasesSoldOut(uint256 day, uint256 free);
    error LeasesCostTooHigh(uint256 cost, uint256 maxCost);
    error LeasesNotOwner(uint256 id, address caller, address owner);
    error LeasesNothingToPay(uint256 paidUpTo);
    error LeasesNotLive();
    /// @notice `pay` waits for newer totals of `Attendance`, at most until `latest`.
    error LeasesAwaitingTotals(uint256 latest);
    error LeasesNothingToRefund(uint256 id);
    error LeasesWrongMembers(uint208 given, uint208 newest);

    /// @notice Leases bandwidth for whole days, from tomorrow to 30 days ahead. Reverts while the light client is down,
    /// unless it still awaits its first block.
    /// @param submitter Ed25519 key that signs submissions.
    /// @param bytesPerSecond At least a thousandth of `CAPACITY`.
    /// @param first First day.
    /// @param last Last day.
    /// @param maxCost The maximum that the caller is willing to pay.
    /// @return id The lease's id. Ids start at `NUMBER` * 2^32 + 1.
    function lease(
        uint64 namespace,
        bytes32 submitter,
        uint64 bytesPerSecond,
        uint256 first,
        uint256 last,
        uint256 maxCost
    ) external returns (uint256 id);

    /// @notice Changes the key that signs submissions. Only the lease's owner may do so.
    function setSubmitter(uint256 id, bytes32 submitter) external;

    /// @notice Pays the newest committee for the last three completed days, by weight and attendance, and burns the
    /// payouts for older ones. Days on which the light client was down are left to `refund`. Anyone may call it while the
    /// client is retired, or live with a checkpoint that is at most a day old. Once `Attendance` has begun, a day is paid
    /// when totals from after its end are proven, or a day later. A call settles at most 1,000 days.
    /// @param members The members of the newest committee, which was created at `createdAt`.
    function pay(uint48 createdAt, bytes calldata members) external;

    /// @notice Pays a lease's owner back for the days on which the light client was down, and for all remaining days once
    /// it has retired. Anyone may call it, and there is no deadline.
    function refund(uint256 id) external returns (uint256 amount);

    /// @notice What `refund` would pay now.
    function refundable(uint256 id) external view returns (uint256 amount);

    /// @notice What a lease would cost now, in tokens.
    function quote(uint64 bytesPerSecond, uint256 first, uint256 last) external view returns (uint256 cost);

    /// @notice Bytes per second that are leased on a day.
    function leased(uint256 day) external view returns (uint256);
    function owner(uint256 id) external view returns (address);
    function leaseOf(uint256 id) external view returns (Lease memory);
    /// @notice The id of the newest lease; `NUMBER` * 2^32 before the first.
    function newest() external view returns (uint256);
    /// @notice The last day for which the committee was paid.
    function paidUpTo() external view returns (uint256);

    function TOKEN() external view returns (IERC20);
    function STAKE_TABLE() external view returns (IStakeTable);
    function LIGHT_CLIENT() external view returns (ILightClient);
    /// @notice The contract whose totals scale the pay; zero if the network has none.
    function ATTENDANCE() external view returns (IAttendance);
    /// @notice 0 for the contract that was deployed with the network. See `FurtherLeases`.
    function NUMBER() external view returns (uint32);
    /// @notice C: bytes per second that can be leased, a fifth less than the network's capacity.
    function CAPACITY() external view returns (uint64);
    /// @notice The price per byte in the token's smallest unit, scaled by 1e18.
    function PRICE() external view returns (uint256);
}
