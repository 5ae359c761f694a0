// The version that Quorate reports. Libraries choose their commands by it, so it is the last one whose data commands work in both
// modes: from 7.4 on they may use the TTLs of hash fields, which the always-writable database refuses. Valkey reports it too.
export const redisVersion = '7.2.4'

/** With one byte for each part. */
export const redisVersionNumber: number = redisVersion
  .split('.')
  .reduce((number, part) => 256 * number + Number(part), 0)
