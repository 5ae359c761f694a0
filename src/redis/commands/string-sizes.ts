/** The longest string, in bytes. */
export const stringSizeMax: number = 64 * 1024 * 1024
/**
 * The longest string in the always-writable database, where a key, a field and a value must fit into a snapshot chunk of 16 MiB.
 */
export const alwaysWritableStringSizeMax: number = 5 * 1024 * 1024
