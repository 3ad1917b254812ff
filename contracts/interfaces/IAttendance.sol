// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {BlockProof, NamespaceProof, TransactionProof} from "../types/Confirmation.sol";
import {ILightClient} from "./ILightClient.sol";
import {IStakeTable} from "./IStakeTable.sol";

/// @notice What the proven totals say about a validator. All zero if nothing speaks against it.
/// @param withheld The part of its pay that is burned, in basis points.
/// @param silentSince When L1 learned that it had stopped proposing, in seconds. Zero if it has proposed, or its operator
/// has answered, since then.
/// @param silentIn The last committee in which it was proven silent.
struct Standing {
    uint16 withheld;
    uint48 silentSince;
    uint64 silentIn;
}

/// @title IAttendance
/// @notice Records which members do their work. `Leases` pays by it, and a dead seat can be removed.
///
/// The handover that ends a committee says how many views each member led, and how many of those produced a final block.
/// A member gets its full pay if four fifths of them did, and proportionally less below that.
///
/// A third of the weight can nullify anyone's views. So withheld pay is burned, and an operator keeps its seat by answering.
///
/// `Slasher.ATTENDANCE` and `Leases.ATTENDANCE` give this contract's address.
interface IAttendance {
    /// @notice Totals are accepted from handovers above this height.
    event AttendanceBegan(uint64 height);
    /// @param totals See `TotalsLib`.
    event TotalsProven(uint64 indexed committee, uint64 height, bytes totals);
    /// @notice The validator can lose its seat from `removableAt`, unless it proposes a block or its operator answers.
    event ValidatorSilent(uint32 indexed id, uint256 removableAt);
    event ValidatorAnswered(uint32 indexed id);
    event ValidatorUnseated(uint32 indexed id);

    error AttendanceAlreadyBegun(uint64 height);
    /// @notice The block is a handover, or the entry is not that of the index's namespace.
    error AttendanceNoVersionMark(uint64 height, uint64 namespace);
    /// @notice Version 2 is not known to be in force at this height. `begunAt` is zero before `begin`.
    error AttendanceNotBegun(uint64 height, uint64 begunAt);
    /// @notice The block does not hand over to another committee.
    error AttendanceCommitteeNotEnded(uint64 committee, uint64 nextCommittee);
    error AttendanceCommitteeNotNewer(uint64 given, uint64 proven);
    error AttendanceWrongMembers(uint208 given, uint208 required);
    /// @notice The transaction is not the last one of the record, or does not hold this committee's totals.
    error AttendanceNotTotals(uint64 namespace, uint64 index);
    error AttendanceNotOperator(uint32 id, address caller, address operator);
    error AttendanceNotSilent(uint32 id);
    /// @notice The proven totals end at `provenUntil`, and must reach `required`.
    error AttendanceSilenceTooShort(uint32 id, uint256 provenUntil, uint256 required);

    /// @notice Proves that version 2 of the protocol is in force, before which users could forge totals. Anyone may call
    /// it, once.
    /// @param blockProof A block that is no handover.
    /// @param namespaceProof Its entry for namespace 2^64 - 1. Version 1 allows that entry only in handovers.
    function begin(BlockProof calldata blockProof, NamespaceProof calldata namespaceProof) external;

    /// @notice Records the totals of the handover that ended a committee. Anyone may call it. Committees may be skipped,
    /// but a gap restarts every silence.
    /// @param members The members of that committee, which was created at `createdAt`.
    function prove(
        BlockProof calldata blockProof,
        NamespaceProof calldata namespaceProof,
        TransactionProof calldata transactionProof,
        uint48 createdAt,
        bytes calldata members
    ) external;

    /// @notice Ends a validator's silence, which keeps its seat for at least another `SILENCE`. It does not restore any
    /// pay. Only the operator may call it.
    function answer(uint32 id) external;

    /// @notice Frees the seat of a validator that is proven silent for `SILENCE`, without a penalty. Anyone may call it.
    /// It reverts if the other seats could not form a committee.
    function unseat(uint32 id) external;

    function standing(uint32 id) external view returns (Standing memory);
    /// @notice `Standing.withheld` of each validator.
    function withheld(uint32[] calldata ids) external view returns (uint16[] memory);
    /// @notice Whether the validator's silence is long enough for `unseat`.
    function isRemovable(uint32 id) external view returns (bool);
    /// @notice The height that `begin` proved; zero before that.
    function begunAt() external view returns (uint64);
    /// @notice The newest committee whose totals are proven; zero if there is none.
    function provenCommittee() external view returns (uint64);
    /// @notice The timestamp of the handover that ended that committee, in seconds.
    function provenUntil() external view returns (uint48);

    function SILENCE() external view returns (uint256);
    function STAKE_TABLE() external view returns (IStakeTable);
    function LIGHT_CLIENT() external view returns (ILightClient);
}
