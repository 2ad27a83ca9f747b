/** Reads the address unit of this process. The storage engine takes nothing else from the environment. */
import { ADDRESS_UNIT_VARIABLE, parseAddressUnit } from '#protocol/config/address-unit.ts';

export const PROCESS_UNIT = parseAddressUnit(process.env[ADDRESS_UNIT_VARIABLE]);
