// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {IAttendance, Standing} from "./interfaces/IAttendance.sol";
import {ILightClient} from "./interfaces/ILightClient.sol";
import {IStakeTable} from "./interfaces/IStakeTable.sol";
import {Confirmation} from "./libraries/Confirmation.sol";
import {CommitteeLib} from "./types/Committee.sol";
import {BlockProof, NamespaceProof, TransactionProof} from "./types/Confirmation.sol";
import {HandoverIndexLib} from "./types/HandoverIndex.sol";
import {Header} from "./types/Header.sol";
import {TotalsLib} from "./types/Totals.sol";

/// @title Attendance
/// @notice See `IAttendance`. Blocks are proven against checkpoints only, because a resume can abandon any other block.
contract Attendance is IAttendance {
    uint256 public constant SILENCE = 7 days;
    uint256 private constant BASIS_POINTS = 10_000;
    /// @dev The part of its views in which a member must produce a block to get its full pay, in basis points.
    uint256 private constant FULL_ATTENDANCE = 8_000;

    IStakeTable public immutable STAKE_TABLE;
    ILightClient public immutable LIGHT_CLIENT;
    uint64 private immutable EPOCH_LENGTH;

    uint64 public begunAt;
    uint64 public provenCommittee;
    uint48 public provenUntil;
    /// @dev The committee to which `provenCommittee` handed over.
    uint64 private _successor;
    mapping(uint32 id => Standing) private _standings;

    constructor(IStakeTable stakeTable, ILightClient lightClient) {
        STAKE_TABLE = stakeTable;
        LIGHT_CLIENT = lightClient;
        EPOCH_LENGTH = lightClient.EPOCH_LENGTH();
    }

    /* TOTALS */

    function begin(BlockProof calldata blockProof, NamespaceProof calldata namespaceProof) external {
        if (begunAt != 0) revert AttendanceAlreadyBegun(begunAt);
        (uint64 height, uint64 namespace) = (blockProof.header.height, namespaceProof.entry.namespace);
        if (height % EPOCH_LENGTH == 0 || namespace != HandoverIndexLib.NAMESPACE) {
            revert AttendanceNoVersionMark(height, namespace);
        }
        Confirmation.checkBlock(LIGHT_CLIENT, blockProof);
        Confirmation.checkNamespace(blockProof.header, namespaceProof);

        begunAt = height;
        emit AttendanceBegan(height);
    }

    function prove(
        BlockProof calldata blockProof,
        NamespaceProof calldata namespaceProof,
        TransactionProof calldata transactionProof,
        uint48 createdAt,
        bytes calldata members
    ) external {
        Header calldata header = blockProof.header;
        _checkHandover(header, CommitteeLib.commitment(createdAt, members));
        _checkTotals(namespaceProof, transactionProof, CommitteeLib.size(members));
        Confirmation.checkBlock(LIGHT_CLIENT, blockProof);
        Confirmation.checkNamespace(header, namespaceProof);

        _recordAll(header, members, transactionProof.envelope);
    }

    /// @dev WORK-2: only one handover ends a committee, so a relayer cannot choose among totals.
    function _checkHandover(Header calldata header, uint208 given) private view {
        uint64 committee = header.committee;
        if (begunAt == 0 || header.height <= begunAt) revert AttendanceNotBegun(header.height, begunAt);
        if (header.nextCommittee <= committee) revert AttendanceCommitteeNotEnded(committee, header.nextCommittee);
        if (committee <= provenCommittee) revert AttendanceCommitteeNotNewer(committee, provenCommittee);
        (, uint208 required) = STAKE_TABLE.committee(committee);
        if (given != required) revert AttendanceWrongMembers(given, required);
    }

    function _checkTotals(NamespaceProof calldata record, TransactionProof calldata totals, uint256 size) private pure {
        bool isLast = record.entry.namespace == TotalsLib.NAMESPACE && totals.index + 1 == record.entry.txCount;
        if (!isLast || !TotalsLib.fits(totals.envelope, size)) {
            revert AttendanceNotTotals(record.entry.namespace, totals.index);
        }
        Confirmation.checkTransaction(record.entry, totals);
    }

    function _recordAll(Header calldata header, bytes calldata members, bytes calldata totals) private {
        // A member may have proposed blocks in a committee that was skipped.
        uint64 previous = header.committee == _successor ? provenCommittee : 0;
        (provenCommittee, _successor) = (header.committee, header.nextCommittee);
        provenUntil = uint48(header.timestamp / 1000);
        emit TotalsProven(header.committee, header.height, totals);

        uint256 size = CommitteeLib.size(members);
        for (uint256 i = 0; i < size; ++i) {
            (uint32 id, , ) = CommitteeLib.memberAt(members, i);
            (uint32 led, uint32 produced) = TotalsLib.totalsAt(totals, i);
            _record(id, led, produced, previous);
        }
    }

    /// @param previous The committee directly before this one; zero unless its totals are proven.
    function _record(uint32 id, uint256 led, uint256 produced, uint64 previous) private {
        Standing memory self = _standings[id];
        // WORK-3. A member that never led has shown nothing, so its pay stays as it was.
        if (led != 0) {
            uint256 earned = (produced * BASIS_POINTS * BASIS_POINTS) / (led * FULL_ATTENDANCE);
            self.withheld = earned < BASIS_POINTS ? uint16(BASIS_POINTS - earned) : 0;
        }
        bool wasSilent = self.silentSince != 0 && self.silentIn == previous;
        if (produced != 0 || (led == 0 && !wasSilent)) {
            (self.silentSince, self.silentIn) = (0, 0);
        } else {
            self.silentIn = provenCommittee;
            // WORK-5: the silence starts now, so that totals which were held back cannot shorten the operator's notice.
            if (!wasSilent) {
                self.silentSince = uint48(block.timestamp);
                emit ValidatorSilent(id, block.timestamp + SILENCE);
            }
        }
        _standings[id] = self;
    }

    /* SEATS */

    function answer(uint32 id) external {
        address operator = STAKE_TABLE.validator(id).operator;
        if (msg.sender != operator) revert AttendanceNotOperator(id, msg.sender, operator);

        _endSilence(id);
        emit ValidatorAnswered(id);
    }

    function unseat(uint32 id) external {
        if (!_isSilent(id)) revert AttendanceNotSilent(id);
        uint256 required = _standings[id].silentSince + SILENCE;
        if (provenUntil < required) revert AttendanceSilenceTooShort(id, provenUntil, required);

        // The operator may take a seat again, and must not lose it for the same silence.
        _endSilence(id);
        emit ValidatorUnseated(id);

        STAKE_TABLE.removeSeat(id);
    }

    function _isSilent(uint32 id) private view returns (bool) {
        return _standings[id].silentSince != 0 && _standings[id].silentIn == provenCommittee;
    }

    function _endSilence(uint32 id) private {
        (_standings[id].silentSince, _standings[id].silentIn) = (0, 0);
    }

    /* VIEWS */

    function standing(uint32 id) external view returns (Standing memory) {
        return _standings[id];
    }

    function withheld(uint32[] calldata ids) external view returns (uint16[] memory parts) {
        parts = new uint16[](ids.length);
        for (uint256 i = 0; i < ids.length; ++i) parts[i] = _standings[ids[i]].withheld;
    }

    function isRemovable(uint32 id) external view returns (bool) {
        return _isSilent(id) && provenUntil >= _standings[id].silentSince + SILENCE;
    }
}
