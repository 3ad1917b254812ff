// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";

/// @notice Settings of a stake table. None of them can be changed after deployment.
/// @param token The stake token: a plain ERC-20 without fees on transfer, rebasing or hooks, with a supply below 2^118.
/// @param slasher The only account that may slash.
/// @param unbonding U: how long stake remains liable after it has left the pool, in seconds.
/// @param rotationInterval Minimum time between two committees in seconds, unless a validator is slashed.
/// @param bond Deposit for each validator. It rewards the reporter of an offence, however little stake the validator
/// has, and the rest is burned.
/// @param minSeatStake Minimum stake of a pool that takes a seat, joins a committee or gets rewards.
/// @param minFirstStake Minimum stake of the first committee. It is high enough that no outsider can afford to form
/// that committee alone. Every later committee needs a quarter of it.
/// @param launchPenalty The penalty cap at deployment, 1e18 = 100%. It is low in case an early bug gets honest
/// validators slashed.
/// @param rampDuration The time over which the cap rises linearly to 100%, in seconds.
struct StakeTableConfig {
    IERC20 token;
    address slasher;
    uint48 unbonding;
    uint48 rotationInterval;
    uint128 bond;
    uint128 minSeatStake;
    uint128 minFirstStake;
    uint64 launchPenalty;
    uint48 rampDuration;
}

/// @notice A validator and its pool. Times are in seconds, and zero until the event happens.
/// @param operator The account that manages it; zero once the bond was paid back.
/// @param exitedAt When it exited.
/// @param slashedAt When it was slashed, which happens at most once.
/// @param keyHash Its newest voting key, which may not be in use yet. See `IStakeTable.keyChange`.
/// @param assets Tokens in its pool.
/// @param shares Total shares of its pool.
/// @param commission Part of each reward that goes to the operator before `nextCommissionAt`, in basis points.
/// @param nextCommission The commission that applies from `nextCommissionAt`.
/// @param penalty Part of the stake that a settled slash took, 1e18 = 100%.
/// @param seat Number of its seat plus one; zero without a seat.
/// @param settled Whether its slash was settled.
/// @param name Its display name, see `setProfile`.
/// @param website Its website.
struct Validator {
    address operator;
    uint48 exitedAt;
    uint48 slashedAt;
    bytes32 keyHash;
    uint128 assets;
    uint128 shares;
    uint16 commission;
    uint16 nextCommission;
    uint48 nextCommissionAt;
    uint64 penalty;
    uint8 seat;
    bool settled;
    bytes32 name;
    bytes32 website;
}

/// @notice One entry in the result of `list`.
/// @param own The operator's own tokens in the pool.
/// @param penalty The penalty if it were slashed now, see `IStakeTable.penalty`.
/// @param highestPenalty The current penalty cap.
struct Listing {
    Validator validator;
    uint256 own;
    uint256 penalty;
    uint256 highestPenalty;
}

/// @notice A voting key.
/// @param id Its validator; zero if the key was never registered.
/// @param endedAt The time from which no new committee has it, which may be in the future; zero until it is replaced.
struct Key {
    uint32 id;
    uint48 endedAt;
}

/// @notice A validator's last change of key. All zero if there was none.
/// @param previous The key that committees get before `effectiveAt`.
/// @param effectiveAt The time from which they get the newest key, in seconds.
struct KeyChange {
    bytes32 previous;
    uint48 effectiveAt;
}

/// @notice Undelegated stake that has not been withdrawn yet.
/// @param owner The account that receives it.
/// @param id The validator whose pool it left.
/// @param openedAt When it left the pool, in seconds.
/// @param unlockAt When it can be withdrawn, in seconds. Until then it can be slashed.
/// @param amount The amount in tokens.
struct Ticket {
    address owner;
    uint32 id;
    uint48 openedAt;
    uint48 unlockAt;
    uint128 amount;
}

/// @title IStakeTable
/// @notice Stake, validators, voting keys, seats and committees.
///
/// Validators, committees and tickets are numbered from 1, seats from 0.
///
/// Keys are given as 96 bytes: x and y, 48 bytes big-endian each. A proof of possession is a signature by the key over
/// the EIP-712 digest of `Register(address operator,bytes32 keyHash)`, as a G2 point in EIP-2537 encoding.
///
/// Events contain everything that an off-chain reader needs. The state also has each key, network field and committee
/// seed, and commits to the members, for readers whose L1 node has dropped old events.
///
/// Nobody can change a setting or pause anything. Only a slash can delay a withdrawal.
interface IStakeTable {
    /* EVENTS */

    event ValidatorRegistered(uint32 indexed id, address indexed operator, uint16 commission);
    event ValidatorOffered(uint32 indexed id, address indexed to);
    /// @notice Another account manages the validator from now on, and gets its commission and its bond.
    event OperatorChanged(uint32 indexed id, address indexed operator);
    event ValidatorExited(uint32 indexed id);
    event BondWithdrawn(uint32 indexed id, address indexed operator, uint256 amount);

    /// @notice The validator has a new voting key.
    /// @param key 96 bytes.
    event KeyChanged(uint32 indexed id, bytes32 indexed keyHash, bytes key);
    /// @notice Committees get the new key from `effectiveAt`. Stake that is undelegated before then is not liable for it.
    event KeyScheduled(uint32 indexed id, bytes32 indexed keyHash, uint256 effectiveAt);
    /// @notice The new commission takes effect at `effectiveAt`.
    event CommissionChanged(uint32 indexed id, uint16 commission, uint256 effectiveAt);
    /// @notice How to reach a validator. Nodes check `network` (see docs/spec/network.md); the contract does not.
    event Announced(uint32 indexed id, bytes network);
    event ProfileChanged(uint32 indexed id, bytes32 name, bytes32 website);

    event Delegated(uint32 indexed id, address indexed owner, uint256 amount, uint256 shares);
    event Undelegated(uint32 indexed id, address indexed owner, uint256 indexed ticket, uint256 amount, uint256 shares);
    event TicketTransferred(uint256 indexed ticket, address indexed from, address indexed to);
    event Withdrawn(uint256 indexed ticket, address indexed owner, uint256 paid, uint256 burned);
    /// @param commissionShares Shares that the operator got for the commission.
    event Rewarded(uint32 indexed id, uint256 amount, uint256 commissionShares);

    event SeatTaken(uint8 indexed seat, uint32 indexed id);
    event SeatLeft(uint8 indexed seat, uint32 indexed id);
    /// @notice A committee was created. Its creation block and time are those of this event.
    /// @param randomness prevrandao of this block: the seed of the leader schedule.
    /// @param stake Total stake of all members.
    /// @param members See `CommitteeLib`.
    event CommitteeCreated(uint64 indexed id, uint256 randomness, uint256 stake, bytes members);

    /// @param fraction f: the validator's stake as a fraction of the committee's stake, 1e18 = 100%.
    event ValidatorSlashed(uint32 indexed id, bytes32 indexed keyHash, address indexed reporter, uint256 fraction);
    /// @notice An older key of a slashed validator has offended too, so older tickets share the penalty.
    /// @param fraction What those tickets add to f.
    event SlashExtended(uint32 indexed id, bytes32 indexed keyHash, uint256 fraction);
    /// @param penalty p: the fraction of its stake that the validator loses, 1e18 = 100%.
    /// @param burned The amount burned from the pool. Tickets pay their penalty when they are withdrawn.
    event ValidatorSettled(uint32 indexed id, uint256 penalty, uint256 burned);

    /* ERRORS */

    error StakeTableConfigInvalid(string field);
    error StakeTableNotOperator(uint32 id, address caller, address operator);
    error StakeTableNotOffered(uint32 id, address caller, address offered);
    error StakeTableNotSlasher(address caller, address slasher);
    error StakeTableNotAttendance(address caller);
    error StakeTableNotTicketOwner(uint256 ticket, address caller, address owner);
    error StakeTableValidatorExited(uint32 id, uint256 exitedAt);
    error StakeTableValidatorSlashed(uint32 id, uint256 slashedAt);
    error StakeTableValidatorUnknown(uint32 id);
    error StakeTableNotExited(uint32 id);
    error StakeTableNotSlashed(uint32 id);
    /// @notice The penalty is not known before `settle`.
    error StakeTableNotSettled(uint32 id);
    error StakeTableAlreadySettled(uint32 id);

    error StakeTableKeyLengthInvalid(uint256 given, uint256 required);
    error StakeTableKeyKnown(bytes32 keyHash, uint32 id);
    error StakeTablePossessionUnproven(bytes32 keyHash);
    error StakeTableCommissionTooHigh(uint16 given, uint16 most);
    error StakeTableNetworkTooLong(uint256 given, uint256 most);

    error StakeTableSharesTooFew(uint256 given, uint256 required);
    error StakeTableSharesExceeded(uint256 given, uint256 owned);
    error StakeTableTicketUnknown(uint256 ticket);
    error StakeTableRecipientZero();
    /// @notice The call is not allowed before `required`.
    error StakeTableTooEarly(uint256 time, uint256 required);
    error StakeTableListsDiffer(uint256 ids, uint256 amounts);

    error StakeTableSeatHeld(uint32 id, uint8 seat);
    error StakeTableSeatNotHeld(uint32 id);
    error StakeTableStakeTooLow(uint256 given, uint256 required);
    error StakeTableMembersTooFew(uint256 given, uint256 required);
    /// @notice At most one committee can be created per L1 block.
    error StakeTableBlockHasCommittee(uint256 blockNumber);

    /* VALIDATORS: `id` must be the caller's own, except in `withdrawBond` */

    /// @notice Registers a validator with its first key, and collects the bond.
    /// @param possession Signature by `key` over `Register(msg.sender, keyHash)`.
    /// @param commission Basis points.
    /// @param network At most 512 bytes, see `Announced`.
    function register(
        bytes calldata key,
        bytes32[8] calldata possession,
        uint16 commission,
        bytes calldata network
    ) external returns (uint32 id);

    /// @notice Replaces the voting key. Committees keep the old one for `KEY_DELAY`, so that delegators can leave if a
    /// thief made the call. A key can be registered only once, ever.
    function setKey(uint32 id, bytes calldata key, bytes32[8] calldata possession) external;

    /// @notice A decrease applies at once, an increase after U.
    function setCommission(uint32 id, uint16 commission) external;

    function announce(uint32 id, bytes calldata network) external;

    /// @notice Sets the validator's display name and website. The contract accepts any bytes. Readers validate the
    /// format (see docs/spec/staking.md), but nothing verifies that the content is true.
    function setProfile(uint32 id, bytes32 name, bytes32 website) external;

    /// @notice Offers the validator to another account, which has to accept it. Zero withdraws the offer.
    function offer(uint32 id, address to) external;

    /// @notice Makes the caller the operator of a validator that was offered to it.
    /// @param network As in `register`. An announcement is signed for a specific operator, so the previous one becomes
    /// invalid.
    function accept(uint32 id, bytes calldata network) external;

    /// @notice Retires the validator permanently and frees its seat.
    function exit(uint32 id) external;

    /// @notice Returns the bond to the operator once U has passed since the exit, unless the validator was slashed.
    /// Anyone may call it.
    function withdrawBond(uint32 id) external;

    /* STAKE */

    /// @notice Stakes `amount` with a validator.
    /// @param minShares The fewest shares that the caller accepts. Reverts rather than minting none.
    function delegate(uint32 id, uint256 amount, uint256 minShares) external returns (uint256 shares);

    /// @notice Like `delegate`, but with an ERC-2612 permit. If the permit fails, the existing allowance is used.
    function delegateWithPermit(
        uint32 id,
        uint256 amount,
        uint256 minShares,
        uint256 deadline,
        uint8 v,
        bytes32 r,
        bytes32 s
    ) external returns (uint256 shares);

    /// @notice Converts shares into a ticket that unlocks after U. If the validator has exited, the ticket unlocks U
    /// after the exit. After a settled slash, it unlocks immediately.
    function undelegate(uint32 id, uint256 shares) external returns (uint256 ticket);

    function transferTicket(uint256 ticket, address to) external;

    /// @notice Pays a ticket to its owner, less the penalty if it was liable when its validator was slashed. Anyone may call
    /// it.
    function withdraw(uint256 ticket) external returns (uint256 paid);

    /// @notice Adds rewards to pools, and takes from the caller only what it added. Skips validators that have exited, were
    /// slashed, or have less than `MIN_SEAT_STAKE`.
    function reward(uint32[] calldata ids, uint256[] calldata amounts) external returns (uint256 taken);

    /* SEATS AND COMMITTEES */

    /// @notice Takes a free seat, or displaces the validator with the least stake. Only the operator may call it.
    function takeSeat(uint32 id) external returns (uint8 seat);

    /// @notice Gives up a seat. Only the operator may call it.
    function leaveSeat(uint32 id) external;

    /// @notice Frees a dead seat, unless the others could not form a committee. Only the slasher's `Attendance` may call it.
    function removeSeat(uint32 id) external;

    /// @notice Creates a committee from the seated validators, who need `MIN_COMMITTEE_STAKE` together. Anyone may call it
    /// once every `ROTATION_INTERVAL`, and immediately after a slash or a freeze of the light client.
    function rotate() external returns (uint64 committee);

    /* SLASHING */

    /// @notice Slashes the validator of a key, and pays the reporter a quarter of the bond. Only the slasher may call
    /// it. A key is liable once it has been in a committee, and tickets that were opened before then are spared. If the
    /// validator is already slashed, an older key extends that slash to older tickets, without a reward.
    /// @return done False if the key is not currently liable, or if its validator was slashed and there is nothing to add.
    function slash(bytes32 keyHash, address reporter) external returns (bool done);

    /// @notice Computes and burns the penalty once U has passed since the slash. Anyone may call it.
    function settle(uint32 id) external returns (uint256 penalty);

    /* VIEWS */

    function validator(uint32 id) external view returns (Validator memory);
    function validatorCount() external view returns (uint32);
    /// @notice Returns everything needed to display these validators. An unassigned id has a zero key hash.
    function list(uint32[] calldata ids) external view returns (Listing[] memory);
    function slashedAt(uint32 id) external view returns (uint48);
    function keyOf(bytes32 keyHash) external view returns (Key memory);
    /// @notice The 96 bytes of a registered key; empty if it is unknown.
    function keyBytes(bytes32 keyHash) external view returns (bytes memory);
    /// @notice When a key was first in a committee, in seconds; zero if it never was.
    function keySeatedAt(bytes32 keyHash) external view returns (uint48);
    function keyChange(uint32 id) external view returns (KeyChange memory);
    /// @notice The validator's latest announcement.
    function networkOf(uint32 id) external view returns (bytes memory);
    function sharesOf(address owner, uint32 id) external view returns (uint256);
    /// @notice What these shares are worth now.
    function toAssets(uint32 id, uint256 shares) external view returns (uint256);
    /// @notice Returns a ticket, or all zeros once it has been withdrawn.
    function ticket(uint256 number) external view returns (Ticket memory);
    /// @notice The number of tickets that were ever opened.
    function ticketCount() external view returns (uint256);
    /// @notice Whether a ticket pays its validator's penalty.
    function isTicketSlashed(uint256 number) external view returns (bool);
    /// @notice The validator in each seat, or zero if the seat is free.
    function seats() external view returns (uint32[100] memory);
    /// @notice Returns the penalty if this validator were slashed now and no further slashes followed, and the current
    /// penalty cap. If it was already slashed, both values refer to that slash, based on the slashes so far. 1e18 =
    /// 100%.
    function penalty(uint32 id) external view returns (uint256 expected, uint256 most);

    /// @notice Number of committees so far, which is also the id of the newest one.
    function committeeCount() external view returns (uint64);
    /// @notice The L1 block of a committee's creation and its commitment (see `CommitteeLib`). Both are zero if there is none.
    function committee(uint64 id) external view returns (uint48 createdBlock, uint208 commitment);
    /// @notice The seed of a committee's leader schedule.
    function randomnessOf(uint64 id) external view returns (uint256);
    /// @notice When `rotate` can next be called, in seconds. A slash or a freeze allows an earlier call.
    function nextRotationAt() external view returns (uint256);

    function TOKEN() external view returns (IERC20);
    function SLASHER() external view returns (address);
    function UNBONDING() external view returns (uint48);
    function ROTATION_INTERVAL() external view returns (uint48);
    function BOND() external view returns (uint128);
    function MIN_SEAT_STAKE() external view returns (uint128);
    function MIN_FIRST_STAKE() external view returns (uint128);
    /// @notice The least stake of any committee: a quarter of `MIN_FIRST_STAKE`.
    function MIN_COMMITTEE_STAKE() external view returns (uint256);
    /// @notice The time until committees get a new key: two rotation intervals.
    function KEY_DELAY() external view returns (uint256);
}
