// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IAttendance} from "./interfaces/IAttendance.sol";
import {IL1LightClient} from "./interfaces/IL1LightClient.sol";
import {ILeases, Lease} from "./interfaces/ILeases.sol";
import {ILightClient} from "./interfaces/ILightClient.sol";
import {ISlasher} from "./interfaces/ISlasher.sol";
import {IStakeTable} from "./interfaces/IStakeTable.sol";
import {CommitteeLib} from "./types/Committee.sol";

/// @title Leases
/// @notice See `ILeases`. The contract holds exactly what was paid for days that are neither settled nor refunded.
contract Leases is ILeases {
    using SafeCast for uint256;
    using SafeERC20 for IERC20;

    /// @param leased Bytes per second.
    /// @param takings What all leases paid for this day.
    /// @param isCredited Whether the takings belong to the lessees. This keeps a day from being both paid and refunded.
    struct Day {
        uint64 leased;
        uint184 takings;
        bool isCredited;
    }

    /// @dev The bits of an id below the contract's number. A thousand leases a day cannot exhaust them.
    uint256 internal constant ID_BITS = 32;
    uint256 private constant WAD = 1e18;
    uint256 private constant BASIS_POINTS = 10_000;
    /// @dev The light client is down while its latest checkpoint is older than this.
    uint256 private constant FRESH_PERIOD = 1 days;
    uint256 private constant DAYS_AHEAD_MAX = 30;
    uint256 private constant DAYS_PAID_MAX = 3;
    /// @dev Bounds the work of one `pay` call, so that it fits in a block however long ago the last call was.
    uint256 private constant DAYS_PER_CALL_MAX = 1000;
    /// @dev A day has at most this many leases, so that many tiny ones cannot fill a block's namespace table.
    uint256 private constant LEASES_PER_DAY_MAX = 1000;
    address private constant BURNED = 0x000000000000000000000000000000000000dEaD;

    IERC20 public immutable TOKEN;
    IStakeTable public immutable STAKE_TABLE;
    ILightClient public immutable LIGHT_CLIENT;
    uint64 public immutable CAPACITY;
    uint256 public immutable PRICE;
    IAttendance public immutable ATTENDANCE;
    /// @dev False for a light client of release 0.1.0, which neither logs its downtime nor retires.
    bool private immutable HAS_DOWNTIME_LOG;

    mapping(uint256 day => Day) private _days;
    mapping(uint256 id => Lease) private _leases;
    /// @inheritdoc ILeases
    uint256 public paidUpTo;
    /// @inheritdoc ILeases
    uint256 public newest;
    /// @dev The rate that was already leased on each day of a lease when it was sold, which gives that day's cost.
    mapping(uint256 id => uint64[DAYS_AHEAD_MAX]) private _leasedBefore;

    constructor(IStakeTable stakeTable, ILightClient lightClient, uint64 capacity, uint256 price) {
        if (capacity < LEASES_PER_DAY_MAX || price == 0 || price > type(uint128).max) revert LeasesConfigInvalid();
        TOKEN = stakeTable.TOKEN();
        STAKE_TABLE = stakeTable;
        LIGHT_CLIENT = lightClient;
        CAPACITY = capacity;
        PRICE = price;
        ATTENDANCE = _attendanceOf(stakeTable, lightClient);
        (HAS_DOWNTIME_LOG, ) = address(lightClient).staticcall(abi.encodeCall(IL1LightClient.wasDown, (0)));
        paidUpTo = _today();
        // An unlimited allowance is safe: the stake table only pulls tokens from its caller, and this contract only
        // calls `reward`.
        TOKEN.forceApprove(address(stakeTable), type(uint256).max);
    }

    /// @dev Returns the network's `Attendance`, or zero if it has none.
    function _attendanceOf(IStakeTable stakeTable, ILightClient) internal virtual returns (IAttendance) {
        (bool isKnown, bytes memory found) = stakeTable.SLASHER().staticcall(abi.encodeCall(ISlasher.ATTENDANCE, ()));
        return isKnown && found.length != 0 ? abi.decode(found, (IAttendance)) : IAttendance(address(0));
    }

    /* LEASING */

    /// @inheritdoc ILeases
    function lease(
        uint64 namespace,
        bytes32 submitter,
        uint64 bytesPerSecond,
        uint256 first,
        uint256 last,
        uint256 maxCost
    ) external returns (uint256 id) {
        if (!_isUp()) revert LeasesNotLive();
        uint256 cost = quote(bytesPerSecond, first, last);
        if (cost > maxCost) revert LeasesCostTooHigh(cost, maxCost);

        id = ++newest;
        _leases[id] = Lease(msg.sender, bytesPerSecond, uint32(first), submitter, namespace, uint32(last), 0);
        for (uint256 day = first; day <= last; ++day) {
            Day memory sold = _days[day];
            _leasedBefore[id][day - first] = sold.leased;
            uint256 takings = sold.takings + _costOf(bytesPerSecond, sold.leased);
            _days[day] = Day(sold.leased + bytesPerSecond, takings.toUint184(), false);
        }
        emit Leased(id, namespace, msg.sender, submitter, bytesPerSecond, first, last);

        TOKEN.safeTransferFrom(msg.sender, address(this), cost);
    }

    /// @inheritdoc ILeases
    function setSubmitter(uint256 id, bytes32 submitter) external {
        if (msg.sender != owner(id)) revert LeasesNotOwner(id, msg.sender, owner(id));
        _leases[id].submitter = submitter;
        emit SubmitterChanged(id, submitter);
    }

    /// @inheritdoc ILeases
    function quote(uint64 bytesPerSecond, uint256 first, uint256 last) public view returns (uint256 cost) {
        uint256 least = Math.ceilDiv(CAPACITY, LEASES_PER_DAY_MAX);
        if (bytesPerSecond < least) revert LeasesRateTooLow(bytesPerSecond, least);
        uint256 today = _today();
        if (first <= today || last < first || last > today + DAYS_AHEAD_MAX) {
            revert LeasesDaysInvalid(first, last, today + 1, today + DAYS_AHEAD_MAX);
        }
        for (uint256 day = first; day <= last; ++day) {
            uint64 before = _days[day].leased;
            if (bytesPerSecond >= CAPACITY - before) revert LeasesSoldOut(day, CAPACITY - before);
            cost += _costOf(bytesPerSecond, before);
        }
    }

    /// @dev The cost of one day. It is rounded up, and only once, so that several small orders never cost less than one
    /// large order, and a day's takings always cover its payout.
    function _costOf(uint256 bytesPerSecond, uint256 before) private view returns (uint256) {
        uint256 capacity = CAPACITY;
        uint256 free = capacity - before;
        uint256 divisor = WAD * free * (free - bytesPerSecond);
        return Math.mulDiv(PRICE * 1 days * bytesPerSecond, capacity * capacity, divisor, Math.Rounding.Ceil);
    }

    /// @dev Returns the committee's payout for a day on which this total rate is leased.
    function _payFor(uint256 bytesPerSecond) private view returns (uint256) {
        return (PRICE * 1 days * bytesPerSecond) / WAD;
    }

    /* PAYING */

    /// @inheritdoc ILeases
    function pay(uint48 createdAt, bytes calldata members) external {
        if (!LIGHT_CLIENT.isLive(FRESH_PERIOD) && !(HAS_DOWNTIME_LOG && _l1Client().isRetired())) {
            revert LeasesNotLive();
        }
        uint64 committee = STAKE_TABLE.committeeCount();
        (, uint208 required) = STAKE_TABLE.committee(committee);
        uint208 given = CommitteeLib.commitment(createdAt, members);
        if (given != required) revert LeasesWrongMembers(given, required);
        uint256 last = _lastPayableDay();

        (uint256 due, uint256 payouts, uint256 takings) = _settle(last);

        (uint32[] memory ids, uint256[] memory amounts) = _shares(members, due);
        uint256 paid = STAKE_TABLE.reward(ids, amounts);
        if (takings != paid) TOKEN.safeTransfer(BURNED, takings - paid);
        emit CommitteePaid(committee, last, paid, payouts - paid);
    }

    /// @dev Reverts unless a day can be paid now.
    function _lastPayableDay() private view returns (uint256 last) {
        uint256 paid = paidUpTo;
        last = _today() - 1;
        if (last <= paid) revert LeasesNothingToPay(paid);
        // WORK-4: otherwise a member that was absent yesterday could be paid by older totals.
        bool isCounted = address(ATTENDANCE) != address(0) && ATTENDANCE.begunAt() != 0;
        if (isCounted && ATTENDANCE.provenUntil() / 1 days <= last && --last == paid) {
            revert LeasesAwaitingTotals((_today() + 1) * 1 days);
        }
        return Math.min(last, paid + DAYS_PER_CALL_MAX);
    }

    /// @dev Settles the days up to `last`, and sums up those that are not credited.
    /// @return due The payouts for the three days before today. Older ones were not claimed in time.
    function _settle(uint256 last) private returns (uint256 due, uint256 payouts, uint256 takings) {
        uint256 today = _today();
        for (uint256 day = paidUpTo + 1; day <= last; ++day) {
            Day memory sold = _days[day];
            if (sold.leased == 0 || sold.isCredited) continue;
            bool isExpired = day + DAYS_PAID_MAX < today;
            // Without a log, an outage is the likely reason why nobody claimed a day.
            if (HAS_DOWNTIME_LOG ? _wasDown(day) : isExpired) {
                _days[day].isCredited = true;
                continue;
            }
            uint256 amount = _payFor(sold.leased);
            (payouts, takings) = (payouts + amount, takings + sold.takings);
            if (!isExpired) due += amount;
        }
        paidUpTo = last;
    }

    /// @dev Splits what is due among the members by weight, and takes off what `Attendance` withholds.
    function _shares(
        bytes calldata members,
        uint256 due
    ) private view returns (uint32[] memory ids, uint256[] memory amounts) {
        uint256 size = CommitteeLib.size(members);
        (ids, amounts) = (new uint32[](size), new uint256[](size));
        uint256 totalWeight;
        for (uint256 i = 0; i < size; ++i) {
            (uint32 id, uint16 weight, ) = CommitteeLib.memberAt(members, i);
            (ids[i], amounts[i]) = (id, weight);
            totalWeight += weight;
        }
        bool isCounted = address(ATTENDANCE) != address(0) && ATTENDANCE.provenCommittee() != 0;
        uint16[] memory withheld = isCounted ? ATTENDANCE.withheld(ids) : new uint16[](size);
        for (uint256 i = 0; i < size; ++i) {
            amounts[i] = (due * amounts[i] * (BASIS_POINTS - withheld[i])) / (totalWeight * BASIS_POINTS);
        }
    }

    /* REFUNDS */

    /// @inheritdoc ILeases
    function refund(uint256 id) external returns (uint256 amount) {
        Lease storage self = _leases[id];
        uint32 owedDays;
        (owedDays, amount) = _owed(id);
        if (amount == 0) revert LeasesNothingToRefund(id);

        self.refunded |= owedDays;
        for (uint256 i = 0; i < DAYS_AHEAD_MAX; ++i) {
            if ((owedDays >> i) & 1 != 0) _days[self.first + i].isCredited = true;
        }
        emit LeaseRefunded(id, self.owner, amount);

        TOKEN.safeTransfer(self.owner, amount);
    }

    /// @dev Returns the days that can be refunded, as bits like `Lease.refunded`, and what they cost.
    function _owed(uint256 id) private view returns (uint32 owedDays, uint256 amount) {
        Lease memory self = _leases[id];
        if (self.owner == address(0)) return (0, 0);
        for (uint256 i = 0; self.first + i <= self.last; ++i) {
            uint256 day = self.first + i;
            if ((self.refunded >> i) & 1 != 0) continue;
            if (!_days[day].isCredited && (day <= paidUpTo || !_wasDown(day))) continue;
            owedDays |= uint32(1 << i);
            amount += _costOf(self.bytesPerSecond, _leasedBefore[id][i]);
        }
    }

    /* DOWNTIME */

    /// @dev A network sells leases before its first block, so that rollups can start with it. A late start is refunded.
    function _isUp() private view returns (bool) {
        return LIGHT_CLIENT.isLive(FRESH_PERIOD) || (LIGHT_CLIENT.state().committee == 0 && !LIGHT_CLIENT.isFrozen());
    }

    /// @dev Without a log, only the current downtime is known.
    function _wasDown(uint256 day) private view returns (bool) {
        if (HAS_DOWNTIME_LOG) return _l1Client().wasDown(day);
        uint256 today = _today();
        return day <= today && day >= Math.min(today, (LIGHT_CLIENT.freshAt() + FRESH_PERIOD + 1) / 1 days) && !_isUp();
    }

    function _l1Client() private view returns (IL1LightClient) {
        return IL1LightClient(address(LIGHT_CLIENT));
    }

    function _today() private view returns (uint256) {
        return block.timestamp / 1 days;
    }

    /* VIEWS */

    /// @inheritdoc ILeases
    function refundable(uint256 id) external view returns (uint256 amount) {
        (, amount) = _owed(id);
    }

    /// @inheritdoc ILeases
    function leased(uint256 day) external view returns (uint256 bytesPerSecond) {
        return _days[day].leased;
    }

    /// @inheritdoc ILeases
    function owner(uint256 id) public view returns (address) {
        return _leases[id].owner;
    }

    /// @inheritdoc ILeases
    function leaseOf(uint256 id) external view returns (Lease memory) {
        return _leases[id];
    }

    /// @inheritdoc ILeases
    function NUMBER() external view returns (uint32) {
        return uint32(newest >> ID_BITS);
    }
}
