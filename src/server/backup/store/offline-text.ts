import type { OfflinePart } from '../increments/index.ts'

const shownTopicsMax = 10

/** Such as "group 3 as of 2026-12-24T13:05:30.000Z: orders (partitions 0, 2)". */
export function describeOfflinePart(part: OfflinePart): string {
  const { group, topics = {}, coordinatorSlots = [], redisSlots, hasDatabases } = part
  const names = Object.entries(topics).map(
    ([topic, numbers]) => `${topic} (partition${numbers.length === 1 ? '' : 's'} ${numbers.join(', ')})`,
  )
  const content = [
    ...names.slice(0, shownTopicsMax),
    ...(names.length > shownTopicsMax ? [`${names.length - shownTopicsMax} more topics`] : []),
    ...(coordinatorSlots.length > 0 ? ['the offsets and transactions that it coordinates'] : []),
    ...(redisSlots ? [`slots ${redisSlots[0]} to ${redisSlots[1] - 1} of Redis Cluster`] : []),
    ...(hasDatabases ? ['the consistent Redis databases'] : []),
  ]
  const time = part.savedMs === undefined ? 'without a copy' : `as of ${new Date(part.savedMs).toJSON()}`
  return `group ${group} ${time}${content.length === 0 ? '' : `: ${content.join(', ')}`}`
}
