// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {ILightClient} from "../interfaces/ILightClient.sol";
import {Confirmation} from "../libraries/Confirmation.sol";
import {ConfirmedTransaction} from "../types/Confirmation.sol";

contract Inbox {
    ILightClient private immutable LIGHT_CLIENT;
    uint64 private immutable NAMESPACE;

    mapping(bytes32 dataHash => bool) public isConfirmed;

    constructor(ILightClient lightClient, uint64 namespace) {
        (LIGHT_CLIENT, NAMESPACE) = (lightClient, namespace);
    }

    function accept(ConfirmedTransaction calldata proof) external {
        bytes calldata data = Confirmation.checkConfirmed(LIGHT_CLIENT, NAMESPACE, proof);
        isConfirmed[keccak256(data)] = true;
    }
}
