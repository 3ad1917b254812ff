// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {IERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Permit.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Bytes} from "@openzeppelin/contracts/utils/Bytes.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {Checkpoints} from "@openzeppelin/contracts/utils/structs/Checkpoints.sol";

import {ISlasher} from "./interfaces/ISlasher.sol";
import {IStakeTable, Key, KeyChange, Listing, StakeTableConfig, Ticket, Validator} from "./interfaces/IStakeTable.sol";
import {BLS} from "./libraries/BLS.sol";
import {CommitteeLib} from "./types/Committee.sol";
import {Domain} from "./types/Domain.sol";
import {Register} from "./types/Register.sol";

/// @title StakeTable
/// @notice Stake, validators, voting keys, seats and committees. `IStakeTable.sol` documents each function, setting and
/// struct. U is the unbonding period.
///
/// Operators manage their own validators, delegators manage their own stake, only `SLASHER` can slash, and only its
/// `Attendance` can remove a seat. Anyone can call the other functions. `withdraw` and `withdrawBond` pay the owner, regardless of the caller.
///
/// This contract holds all tokens. A validator's pool has `assets`, and its delegators own `shares` of them.
/// Stake that leaves the pool becomes a ticket: an amount of tokens that is due U later. The operator's bond is a
/// separate deposit, which gives no weight in a committee and can be paid back U after the validator's exit.
///
/// A slash takes the whole bond and a part of the stake, both in the pool and in tickets that are not due
/// yet. `slash` freezes that stake and records f, its fraction of the committee's stake. U later, the sum of all f
/// around that time is final. Then `settle` takes three times this sum from the pool, within the limits in
/// `_penaltyAt`, and `withdraw` takes the same fraction of each ticket. So a small validator's isolated mistake costs
/// little, but validators that offend together with a third of the stake lose everything.
///
/// Validators take and leave the 100 seats at any time. Once a day, or earlier after a slash or a freeze, `rotate`
/// turns the seated validators into the next committee, with weights in proportion to their stake. It emits the list of
/// members and stores only its commitment.
///
/// Loops run over the 100 seats or, in `reward` and `list`, over a list that the caller supplies. `withdraw` loops over
/// the keys that slashed a validator, of which at most one is seated in each `KEY_DELAY`.
contract StakeTable is IStakeTable {
    using Checkpoints for Checkpoints.Trace208;
    using CommitteeLib for bytes;
    using SafeCast for uint256;
    using SafeERC20 for IERC20;

    /// @param seatedAt When the key was first in a committee. For the others, see `Key`.
    struct KeyRecord {
        uint32 id;
        uint48 endedAt;
        uint48 seatedAt;
        bytes32[3] point;
    }

    /// @dev The tickets that a slash reaches: those opened from `openedFrom` on that were not due at `provenAt`.
    struct Reach {
        uint48 openedFrom;
        uint48 provenAt;
    }

    uint256 private constant WAD = 1e18;
    uint256 private constant SEATS = 100;
    uint256 private constant MEMBERS_MIN = 4;
    uint256 private constant WEIGHT_MAX = type(uint16).max;
    uint256 private constant BASIS_POINTS = 10_000;
    uint256 private constant NETWORK_BYTES_MAX = 512;
    uint256 private constant MIN_PENALTY = 0.01e18;
    /// @dev The penalty reaches 100% when a third of the stake is slashed together.
    uint256 private constant CORRELATION = 3;
    /// @dev A recovery needs a new committee too, even after a quorum was slashed, so the floor must be below a third.
    uint256 private constant FLOOR_DIVISOR = 4;
    uint256 private constant KEY_DELAY_ROTATIONS = 2;
    /// @dev Unowned shares that prevent an inflation attack, in which the first delegator cheaply makes shares so
    /// expensive that later delegators receive none.
    uint256 private constant VIRTUAL_SHARES = 1000;
    /// @dev Tokens are burned by sending them here, because not every token has a burn function.
    address private constant BURNED = 0x000000000000000000000000000000000000dEaD;

    IERC20 public immutable TOKEN;
    address public immutable SLASHER;
    uint48 public immutable UNBONDING;
    uint48 public immutable ROTATION_INTERVAL;
    uint128 public immutable BOND;
    uint128 public immutable MIN_SEAT_STAKE;
    uint128 public immutable MIN_FIRST_STAKE;
    /// @dev A quarter of the bond. The rest is burned, so operators who report themselves lose money.
    uint256 private immutable REPORTER_REWARD;
    uint256 private immutable LAUNCH_PENALTY;
    uint256 private immutable LAUNCHED_AT;
    uint256 private immutable RAMP_DURATION;

    /// @dev L1 block => commitment; element `id - 1` is committee `id`. Light clients on other chains read it with
    /// storage proofs, so it must stay in slot 0: the slot holds the length, and keccak256(0) + id - 1 holds the
    /// element.
    Checkpoints.Trace208 private _committees;
    /// @dev Time => sum of f (see `_fractionOf`) over all slashes so far.
    Checkpoints.Trace208 private _slashedFractions;
    /// @dev Creation time and stake of the last daily committee. Early rotations after a slash do not update them.
    uint48 private _rotatedAt;
    uint120 private _committeeStake;
    /// @dev Whether a validator was slashed since the newest committee was created.
    bool private _mayRotateEarly;
    uint48 private _ticketCount;
    uint32 public validatorCount;
    /// @dev The validator in each seat, or 0 if the seat is free. `_validators[0]` stays empty, so a free seat has no stake.
    /// `Validator.seat` counts from 1, because 0 means that the validator has no seat.
    uint32[SEATS] private _seats;
    mapping(uint32 id => Validator) private _validators;
    /// @dev Time => sum of all stake that has left the pool for tickets so far.
    mapping(uint32 id => Checkpoints.Trace208) private _undelegated;
    mapping(address owner => mapping(uint32 id => uint256)) public sharesOf;
    mapping(bytes32 keyHash => KeyRecord) private _keys;
    mapping(uint256 number => Ticket) private _tickets;
    /// @dev The account that may become the validator's next operator.
    mapping(uint32 id => address) private _offeredTo;
    mapping(uint32 id => KeyChange) private _keyChanges;
    /// @dev Bit i is set unless a committee has had the newest key of the validator in seat i. It saves `rotate` from
    /// reading the other seats' key records. The top bit is always set, because refilling an empty slot is expensive.
    uint256 private _seatsWithNewKeys = 1 << 255;
    /// @dev One entry for each key that slashed the validator, and each reaches further back than the one before.
    mapping(uint32 id => Reach[]) private _reaches;
    mapping(uint32 id => bytes) public networkOf;
    mapping(uint64 committee => uint256) public randomnessOf;

    constructor(StakeTableConfig memory config) {
        if (config.slasher == address(0)) revert StakeTableConfigInvalid("slasher");
        if (config.unbonding == 0) revert StakeTableConfigInvalid("unbonding");
        if (config.minSeatStake == 0) revert StakeTableConfigInvalid("minSeatStake");
        if (config.launchPenalty > WAD) revert StakeTableConfigInvalid("launchPenalty");
        if (config.rampDuration == 0) revert StakeTableConfigInvalid("rampDuration");

        TOKEN = config.token;
        SLASHER = config.slasher;
        UNBONDING = config.unbonding;
        ROTATION_INTERVAL = config.rotationInterval;
        BOND = config.bond;
        MIN_SEAT_STAKE = config.minSeatStake;
        MIN_FIRST_STAKE = config.minFirstStake;
        REPORTER_REWARD = config.bond / 4;
        LAUNCH_PENALTY = config.launchPenalty;
        LAUNCHED_AT = block.timestamp;
        RAMP_DURATION = config.rampDuration;
    }

    /* VALIDATORS */

    function register(
        bytes calldata key,
        bytes32[8] calldata possession,
        uint16 commission,
        bytes calldata network
    ) external returns (uint32 id) {
        if (commission > BASIS_POINTS) revert StakeTableCommissionTooHigh(commission, uint16(BASIS_POINTS));

        id = ++validatorCount;
        Validator storage self = _validators[id];
        (self.operator, self.commission, self.nextCommission) = (msg.sender, commission, commission);
        emit ValidatorRegistered(id, msg.sender, commission);
        _takeKey(id, key, possession);
        _announce(id, network);

        TOKEN.safeTransferFrom(msg.sender, address(this), BOND);
    }

    function setKey(uint32 id, bytes calldata key, bytes32[8] calldata possession) external {
        Validator storage self = _requireOperator(id);
        KeyChange storage change = _keyChanges[id];
        // A key that is replaced while it still waits is never used.
        if (block.timestamp >= change.effectiveAt) change.previous = self.keyHash;
        else _keys[self.keyHash].endedAt = uint48(block.timestamp);
        uint48 effectiveAt = uint48(block.timestamp + KEY_DELAY());
        (change.effectiveAt, _keys[change.previous].endedAt) = (effectiveAt, effectiveAt);
        if (self.seat != 0) _seatsWithNewKeys |= uint256(1) << (self.seat - 1);
        _takeKey(id, key, possession);
        emit KeyScheduled(id, self.keyHash, effectiveAt);
    }

    function setCommission(uint32 id, uint16 commission) external {
        Validator storage self = _requireOperator(id);
        if (commission > BASIS_POINTS) revert StakeTableCommissionTooHigh(commission, uint16(BASIS_POINTS));
        uint16 current = _commissionOf(self);
        // Delegators can leave before an increase applies.
        uint256 effectiveAt = block.timestamp + (commission > current ? UNBONDING : 0);

        (self.commission, self.nextCommission, self.nextCommissionAt) = (current, commission, uint48(effectiveAt));
        emit CommissionChanged(id, commission, effectiveAt);
    }

    function announce(uint32 id, bytes calldata network) external {
        _requireOperator(id);
        _announce(id, network);
    }

    function setProfile(uint32 id, bytes32 name, bytes32 website) external {
        Validator storage self = _requireOperator(id);
        (self.name, self.website) = (name, website);
        emit ProfileChanged(id, name, website);
    }

    function offer(uint32 id, address to) external {
        _requireOperator(id);
        _offeredTo[id] = to;
        emit ValidatorOffered(id, to);
    }

    function accept(uint32 id, bytes calldata network) external {
        Validator storage self = _validators[id];
        if (msg.sender != _offeredTo[id]) revert StakeTableNotOffered(id, msg.sender, _offeredTo[id]);
        _requireServing(id, self);

        delete _offeredTo[id];
        self.operator = msg.sender;
        emit OperatorChanged(id, msg.sender);
        _announce(id, network);
    }

    function exit(uint32 id) external {
        Validator storage self = _requireOperator(id);
        self.exitedAt = uint48(block.timestamp);
        emit ValidatorExited(id);
        _freeSeatOf(id);
    }

    function withdrawBond(uint32 id) external {
        Validator storage self = _validators[id];
        address operator = self.operator;
        if (operator == address(0)) revert StakeTableValidatorUnknown(id);
        if (self.slashedAt != 0) revert StakeTableValidatorSlashed(id, self.slashedAt);
        if (self.exitedAt == 0) revert StakeTableNotExited(id);
        _requireTime(self.exitedAt + UNBONDING);

        self.operator = address(0);
        emit BondWithdrawn(id, operator, BOND);

        TOKEN.safeTransfer(operator, BOND);
    }

    /// @dev Returns the caller's own validator. Reverts if it has exited or was slashed.
    function _requireOperator(uint32 id) private view returns (Validator storage self) {
        self = _validators[id];
        if (msg.sender != self.operator) revert StakeTableNotOperator(id, msg.sender, self.operator);
        _requireServing(id, self);
    }

    function _requireServing(uint32 id, Validator storage self) private view {
        if (self.exitedAt != 0) revert StakeTableValidatorExited(id, self.exitedAt);
        if (self.slashedAt != 0) revert StakeTableValidatorSlashed(id, self.slashedAt);
    }

    /// @dev Sets the validator's current key. The proof of possession is bound to the caller, so others cannot replay
    /// it.
    function _takeKey(uint32 id, bytes calldata key, bytes32[8] calldata possession) private {
        if (key.length != BLS.KEY_BYTES) revert StakeTableKeyLengthInvalid(key.length, BLS.KEY_BYTES);
        bytes32[4] memory point;
        // Adding the key to zero unpacks it.
        bytes32 keyHash = BLS.addKey(point, key, 0);
        KeyRecord storage record = _keys[keyHash];
        if (record.id != 0) revert StakeTableKeyKnown(keyHash, record.id);
        bytes32 domain = Domain.registration(block.chainid, address(this));
        bytes32 digest = Domain.digest(domain, Register(msg.sender, keyHash).hash());
        if (!BLS.verify(point, digest, possession)) revert StakeTablePossessionUnproven(keyHash);

        record.id = id;
        record.point = abi.decode(key, (bytes32[3]));
        _validators[id].keyHash = keyHash;
        emit KeyChanged(id, keyHash, key);
    }

    function _announce(uint32 id, bytes calldata network) private {
        if (network.length > NETWORK_BYTES_MAX) revert StakeTableNetworkTooLong(network.length, NETWORK_BYTES_MAX);
        networkOf[id] = network;
        emit Announced(id, network);
    }

    function _commissionOf(Validator storage self) private view returns (uint16) {
        return block.timestamp < self.nextCommissionAt ? self.commission : self.nextCommission;
    }

    /* STAKE */

    function delegate(uint32 id, uint256 amount, uint256 minShares) public returns (uint256 shares) {
        Validator storage self = _validators[id];
        _requireServing(id, self);
        if (self.operator == address(0)) revert StakeTableValidatorUnknown(id);
        shares = _toShares(amount, self.assets, self.shares);
        if (shares == 0 || shares < minShares) revert StakeTableSharesTooFew(shares, Math.max(minShares, 1));

        self.assets = (self.assets + amount).toUint128();
        self.shares = (self.shares + shares).toUint128();
        sharesOf[msg.sender][id] += shares;
        emit Delegated(id, msg.sender, amount, shares);

        TOKEN.safeTransferFrom(msg.sender, address(this), amount);
    }

    function delegateWithPermit(
        uint32 id,
        uint256 amount,
        uint256 minShares,
        uint256 deadline,
        uint8 v,
        bytes32 r,
        bytes32 s
    ) external returns (uint256 shares) {
        // Ignore failures: anyone can front-run the permit, in which case the allowance is already set.
        try IERC20Permit(address(TOKEN)).permit(msg.sender, address(this), amount, deadline, v, r, s) {} catch {}
        return delegate(id, amount, minShares);
    }

    function undelegate(uint32 id, uint256 shares) external returns (uint256 number) {
        Validator storage self = _validators[id];
        bool isSlashed = self.slashedAt != 0;
        if (isSlashed && !self.settled) revert StakeTableValidatorSlashed(id, self.slashedAt);
        uint256 owned = sharesOf[msg.sender][id];
        if (shares > owned) revert StakeTableSharesExceeded(shares, owned);
        uint256 amount = toAssets(id, shares);
        if (amount == 0) revert StakeTableSharesTooFew(shares, 1);

        sharesOf[msg.sender][id] = owned - shares;
        self.assets -= uint128(amount);
        self.shares -= uint128(shares);
        uint48 time = uint48(block.timestamp);
        // A ticket is locked only while it can still be slashed. A validator is slashed at most once, and no later than
        // U after its exit.
        uint48 unlockAt = time;
        if (!isSlashed) {
            unlockAt = (self.exitedAt == 0 ? time : self.exitedAt) + UNBONDING;
            _undelegated[id].push(time, (_undelegated[id].latest() + amount).toUint208());
        }
        number = ++_ticketCount;
        _tickets[number] = Ticket(msg.sender, id, time, unlockAt, uint128(amount));
        emit Undelegated(id, msg.sender, number, amount, shares);
    }

    function transferTicket(uint256 number, address to) external {
        address owner = _tickets[number].owner;
        if (msg.sender != owner) revert StakeTableNotTicketOwner(number, msg.sender, owner);
        if (to == address(0)) revert StakeTableRecipientZero();

        _tickets[number].owner = to;
        emit TicketTransferred(number, owner, to);
    }

    function withdraw(uint256 number) external returns (uint256 paid) {
        Ticket memory due = _tickets[number];
        if (due.owner == address(0)) revert StakeTableTicketUnknown(number);
        _requireTime(due.unlockAt);
        Validator storage self = _validators[due.id];
        uint256 burned;
        if (isTicketSlashed(number)) {
            if (!self.settled) revert StakeTableNotSettled(due.id);
            burned = Math.mulDiv(due.amount, self.penalty, WAD, Math.Rounding.Ceil);
        }
        paid = due.amount - burned;

        delete _tickets[number];
        emit Withdrawn(number, due.owner, paid, burned);

        if (burned != 0) TOKEN.safeTransfer(BURNED, burned);
        TOKEN.safeTransfer(due.owner, paid);
    }

    function reward(uint32[] calldata ids, uint256[] calldata amounts) external returns (uint256 taken) {
        if (ids.length != amounts.length) revert StakeTableListsDiffer(ids.length, amounts.length);
        for (uint256 i = 0; i < ids.length; ++i) {
            (uint32 id, uint256 amount) = (ids[i], amounts[i]);
            Validator storage self = _validators[id];
            // Skip instead of reverting, so that one entry cannot block the others. In an almost empty pool, a reward
            // would make shares too expensive.
            if (self.exitedAt != 0 || self.slashedAt != 0 || self.assets < MIN_SEAT_STAKE) continue;

            // The delegators' part raises the share price first, and the commission then buys shares at that price.
            uint256 commission = (amount * _commissionOf(self)) / BASIS_POINTS;
            uint256 minted = _toShares(commission, self.assets + amount - commission, self.shares);
            self.assets = (self.assets + amount).toUint128();
            self.shares = (self.shares + minted).toUint128();
            sharesOf[self.operator][id] += minted;
            taken += amount;
            emit Rewarded(id, amount, minted);
        }

        TOKEN.safeTransferFrom(msg.sender, address(this), taken);
    }

    /// @dev `_toShares` and `toAssets` round down, in favour of the remaining delegators, so only a penalty can lower
    /// the price of a share.
    function _toShares(uint256 amount, uint256 assets, uint256 shares) private pure returns (uint256) {
        return Math.mulDiv(amount, shares + VIRTUAL_SHARES, assets + 1);
    }

    function toAssets(uint32 id, uint256 shares) public view returns (uint256) {
        return Math.mulDiv(shares, uint256(_validators[id].assets) + 1, _validators[id].shares + VIRTUAL_SHARES);
    }

    /* SEATS AND COMMITTEES */

    function takeSeat(uint32 id) external returns (uint8 seat) {
        Validator storage self = _requireOperator(id);
        if (self.seat != 0) revert StakeTableSeatHeld(id, self.seat - 1);
        uint256 stake = self.assets;
        if (stake < MIN_SEAT_STAKE) revert StakeTableStakeTooLow(stake, MIN_SEAT_STAKE);
        // Find the first seat with the least stake. A free seat has zero stake.
        uint256 least = type(uint256).max;
        for (uint8 i = 0; i < SEATS && least != 0; ++i) {
            uint256 held = _validators[_seats[i]].assets;
            if (held < least) (seat, least) = (i, held);
        }
        if (stake <= least) revert StakeTableStakeTooLow(stake, least + 1);

        _freeSeatOf(_seats[seat]);
        _seats[seat] = id;
        self.seat = seat + 1;
        _seatsWithNewKeys |= uint256(1) << seat;
        emit SeatTaken(seat, id);
    }

    function leaveSeat(uint32 id) external {
        if (_requireOperator(id).seat == 0) revert StakeTableSeatNotHeld(id);
        _freeSeatOf(id);
    }

    function removeSeat(uint32 id) external {
        if (msg.sender != address(ISlasher(SLASHER).ATTENDANCE())) revert StakeTableNotAttendance(msg.sender);
        if (_validators[id].seat == 0) revert StakeTableSeatNotHeld(id);

        _freeSeatOf(id);
        // WORK-6: without new committees the light client would expire, which is worse than a dead seat.
        _weigh();
    }

    function rotate() external returns (uint64 id) {
        bool isDue = block.timestamp >= nextRotationAt();
        if (!isDue && !_mayRotateEarly && !_isTrustRevoked()) {
            revert StakeTableTooEarly(block.timestamp, nextRotationAt());
        }
        (, uint48 lastBlock, ) = _committees.latestCheckpoint();
        // A second committee would overwrite the first one's entry.
        if (lastBlock == block.number) revert StakeTableBlockHasCommittee(lastBlock);
        (bytes memory members, uint256 stake) = _members();

        _mayRotateEarly = false;
        // An early committee excludes the stake that was just slashed. Using its smaller total would raise f for other
        // validators slashed in the same incident.
        if (isDue) (_rotatedAt, _committeeStake) = (uint48(block.timestamp), stake.toUint120());
        _committees.push(uint48(block.number), CommitteeLib.commitment(block.timestamp, members));
        id = committeeCount();
        randomnessOf[id] = block.prevrandao;
        emit CommitteeCreated(id, block.prevrandao, stake, members);
    }

    /// @dev Whether a freeze has ended trust in every committee. The resume then needs a new one, and should not wait for it.
    function _isTrustRevoked() private view returns (bool) {
        return SLASHER.code.length != 0 && ISlasher(SLASHER).LIGHT_CLIENT().trustedFrom() > committeeCount();
    }

    /// @dev The members of a new committee, in the order of their seats, and the stake behind them.
    function _members() private returns (bytes memory members, uint256 stake) {
        uint256[SEATS] memory weights;
        (weights, stake) = _weigh();
        members = CommitteeLib.allocate();
        uint256 size;
        uint256 withNewKeys = _seatsWithNewKeys;
        unchecked {
            for (uint256 i = 0; i < SEATS; ++i) {
                if (weights[i] == 0) continue;
                uint32 id = _seats[i];
                bytes32 keyHash = _validators[id].keyHash;
                if ((withNewKeys >> i) & 1 != 0) {
                    if (block.timestamp < _keyChanges[id].effectiveAt) keyHash = _keyChanges[id].previous;
                    else withNewKeys ^= 1 << i;
                    if (_keys[keyHash].seatedAt == 0) _keys[keyHash].seatedAt = uint48(block.timestamp);
                }
                members.put(size++, id, weights[i], keyHash);
            }
        }
        _seatsWithNewKeys = withNewKeys;
        // `splice` keeps the range that it is given.
        return (Bytes.splice(members, 0, size * CommitteeLib.MEMBER_BYTES), stake);
    }

    /// @dev STAKE-6: each seat's weight, or zero if it is left out. Reverts unless the seats can form a committee.
    function _weigh() private view returns (uint256[SEATS] memory weights, uint256 stake) {
        uint256 size;
        // Nothing overflows: there are 100 seats, and a pool's assets fit 128 bits.
        unchecked {
            uint256 largest;
            for (uint256 i = 0; i < SEATS; ++i) {
                uint256 assets = _validators[_seats[i]].assets;
                // The seat is free, or delegators have left since it was taken.
                if (assets < MIN_SEAT_STAKE) continue;
                weights[i] = assets;
                if (assets > largest) largest = assets;
            }
            for (uint256 i = 0; i < SEATS; ++i) {
                uint256 assets = weights[i];
                if (assets == 0) continue;
                uint256 weight = (assets * WEIGHT_MAX) / largest;
                weights[i] = weight;
                if (weight != 0) (size, stake) = (size + 1, stake + assets);
            }
        }
        if (size < MEMBERS_MIN) revert StakeTableMembersTooFew(size, MEMBERS_MIN);
        uint256 least = committeeCount() == 0 ? MIN_FIRST_STAKE : MIN_COMMITTEE_STAKE();
        if (stake < least) revert StakeTableStakeTooLow(stake, least);
    }

    /// @dev Does nothing if the validator has no seat.
    function _freeSeatOf(uint32 id) private {
        uint8 seat = _validators[id].seat;
        if (seat == 0) return;
        _validators[id].seat = 0;
        _seats[seat - 1] = 0;
        emit SeatLeft(seat - 1, id);
    }

    /* SLASHING */

    function slash(bytes32 keyHash, address reporter) external returns (bool done) {
        if (msg.sender != SLASHER) revert StakeTableNotSlasher(msg.sender, SLASHER);
        KeyRecord storage key = _keys[keyHash];
        Validator storage self = _validators[key.id];
        // Return instead of reverting, so that one key cannot block the others in the evidence.
        if (key.seatedAt == 0 || !_isLiable(key.endedAt) || !_isLiable(self.exitedAt)) return false;
        if (self.slashedAt != 0) return _extendSlash(key.id, keyHash, key.seatedAt);
        uint256 fraction = _fractionOf(self.assets + _inTickets(key.id, key.seatedAt, block.timestamp));

        self.slashedAt = uint48(block.timestamp);
        _addSlash(key.id, key.seatedAt, fraction);
        // Set this even if the seat is already free: a validator that has just exited is still in the committee.
        _mayRotateEarly = true;
        emit ValidatorSlashed(key.id, keyHash, reporter, fraction);
        _freeSeatOf(key.id);

        TOKEN.safeTransfer(reporter, REPORTER_REWARD);
        return true;
    }

    /// @dev SLASH-6. Otherwise an offender could undelegate, and shield that ticket by having a newer key slashed first.
    function _extendSlash(uint32 id, bytes32 keyHash, uint48 seatedAt) private returns (bool) {
        Reach[] storage reaches = _reaches[id];
        uint256 added = _inTickets(id, seatedAt, reaches[reaches.length - 1].openedFrom - 1);
        if (added == 0) return false;
        uint256 fraction = _fractionOf(added);

        _addSlash(id, seatedAt, fraction);
        emit SlashExtended(id, keyHash, fraction);
        return true;
    }

    function _addSlash(uint32 id, uint48 seatedAt, uint256 fraction) private {
        _reaches[id].push(Reach(seatedAt, uint48(block.timestamp)));
        _slashedFractions.push(uint48(block.timestamp), (_slashedFractions.latest() + fraction).toUint208());
    }

    function settle(uint32 id) external returns (uint256 part) {
        Validator storage self = _validators[id];
        if (self.slashedAt == 0) revert StakeTableNotSlashed(id);
        if (self.settled) revert StakeTableAlreadySettled(id);
        uint48 slashTime = self.slashedAt;
        _requireTime(slashTime + UNBONDING);
        (part, ) = _penaltyAt(slashTime, _slashedAround(slashTime));
        uint256 burned = Math.mulDiv(self.assets, part, WAD, Math.Rounding.Ceil);

        (self.settled, self.penalty) = (true, uint64(part));
        self.assets -= uint128(burned);
        emit ValidatorSettled(id, part, burned);

        TOKEN.safeTransfer(BURNED, burned + BOND - REPORTER_REWARD);
    }

    /// @dev Whether a key or validator is still liable. `endedAt` is zero while it is active.
    function _isLiable(uint256 endedAt) private view returns (bool) {
        return endedAt == 0 || block.timestamp < endedAt + UNBONDING;
    }

    /// @dev The stake in tickets that were opened from `first` to `last`, and are not due yet.
    function _inTickets(uint32 id, uint256 first, uint256 last) private view returns (uint256) {
        // An exit makes some tickets due earlier than U after they were opened, but never while the validator can still
        // be slashed.
        uint256 before = Math.max(first, block.timestamp - UNBONDING + 1) - 1;
        if (last <= before) return 0;
        return _undelegated[id].upperLookupRecent(uint48(last)) - _undelegated[id].upperLookupRecent(uint48(before));
    }

    /// @dev f: the stake that a slash affects, divided by the stake of the last daily committee.
    function _fractionOf(uint256 stake) private view returns (uint256) {
        // `_committeeStake` is zero before the first committee. Only `penalty` can get here that early.
        return Math.min(WAD, (stake * WAD) / Math.max(1, _committeeStake));
    }

    /// @dev Sum of f over all slashes less than U before or after the given time. The window is symmetric, so two
    /// slashes either both affect each other or neither does. The sum is final U after the given time.
    function _slashedAround(uint256 time) private view returns (uint256) {
        uint256 earlier = _slashedFractions.upperLookupRecent(uint48(time - UNBONDING));
        return _slashedFractions.upperLookupRecent(uint48(time + UNBONDING - 1)) - earlier;
    }

    /// @dev Returns the penalty for a slash at the given time, and the penalty cap at that time. The cap rises slowly
    /// after launch, so that an early bug cannot destroy all stake.
    /// @param sum F: the sum of f over this slash and all slashes correlated with it.
    function _penaltyAt(uint256 time, uint256 sum) private view returns (uint256 expected, uint256 most) {
        uint256 elapsed = Math.min(time - LAUNCHED_AT, RAMP_DURATION);
        most = LAUNCH_PENALTY + ((WAD - LAUNCH_PENALTY) * elapsed) / RAMP_DURATION;
        expected = Math.min(most, Math.max(MIN_PENALTY, CORRELATION * sum));
    }

    /* VIEWS */

    function validator(uint32 id) external view returns (Validator memory) {
        return _validators[id];
    }

    function slashedAt(uint32 id) external view returns (uint48) {
        return _validators[id].slashedAt;
    }

    function keyOf(bytes32 keyHash) external view returns (Key memory) {
        return Key(_keys[keyHash].id, _keys[keyHash].endedAt);
    }

    function keyBytes(bytes32 keyHash) external view returns (bytes memory key) {
        if (_keys[keyHash].id != 0) key = abi.encode(_keys[keyHash].point);
    }

    function keySeatedAt(bytes32 keyHash) external view returns (uint48) {
        return _keys[keyHash].seatedAt;
    }

    function keyChange(uint32 id) external view returns (KeyChange memory) {
        return _keyChanges[id];
    }

    function ticket(uint256 number) external view returns (Ticket memory) {
        return _tickets[number];
    }

    function ticketCount() external view returns (uint256) {
        return _ticketCount;
    }

    function isTicketSlashed(uint256 number) public view returns (bool) {
        Ticket storage self = _tickets[number];
        // A ticket from the second of the slash was opened before it, because a slash freezes the pool.
        if (self.openedAt > _validators[self.id].slashedAt) return false;
        Reach[] storage reaches = _reaches[self.id];
        for (uint256 i = 0; i < reaches.length; ++i) {
            if (reaches[i].openedFrom <= self.openedAt) return reaches[i].provenAt < self.unlockAt;
        }
        return false;
    }

    function seats() external view returns (uint32[SEATS] memory) {
        return _seats;
    }

    function list(uint32[] calldata ids) external view returns (Listing[] memory found) {
        found = new Listing[](ids.length);
        for (uint256 i = 0; i < ids.length; ++i) {
            (uint32 id, Listing memory entry) = (ids[i], found[i]);
            entry.validator = _validators[id];
            entry.own = toAssets(id, sharesOf[entry.validator.operator][id]);
            (entry.penalty, entry.highestPenalty) = penalty(id);
        }
    }

    function penalty(uint32 id) public view returns (uint256 expected, uint256 most) {
        uint48 slashTime = _validators[id].slashedAt;
        if (slashTime != 0) return _penaltyAt(slashTime, _slashedAround(slashTime));
        uint256 fraction = _fractionOf(_validators[id].assets + _inTickets(id, 0, block.timestamp));
        return _penaltyAt(block.timestamp, _slashedAround(block.timestamp) + fraction);
    }

    function committeeCount() public view returns (uint64) {
        return uint64(_committees.length());
    }

    function committee(uint64 id) external view returns (uint48 createdBlock, uint208 commitment) {
        if (id == 0 || id > committeeCount()) return (0, 0);
        Checkpoints.Checkpoint208 memory element = _committees.pos(uint32(id - 1));
        return (element._key, element._value);
    }

    function nextRotationAt() public view returns (uint256) {
        return uint256(_rotatedAt) + ROTATION_INTERVAL;
    }

    function MIN_COMMITTEE_STAKE() public view returns (uint256) {
        return MIN_FIRST_STAKE / FLOOR_DIVISOR;
    }

    function KEY_DELAY() public view returns (uint256) {
        return KEY_DELAY_ROTATIONS * ROTATION_INTERVAL;
    }

    function _requireTime(uint256 time) private view {
        if (block.timestamp < time) revert StakeTableTooEarly(block.timestamp, time);
    }
}
