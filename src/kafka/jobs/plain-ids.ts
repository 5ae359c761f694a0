/** The ids of jobs without a status. They can be recognised, so a question about one gets an error instead of "no such job". */
import { crc32c, utf8Encode } from '../../base/util/index.ts'

const randomLength = 24

/** 24 of the `random` hexadecimal digits, and a checksum of these and the queue. */
export function plainId(queue: string, random: string): string {
  const digits = random.slice(0, randomLength)
  const checksum = crc32c(utf8Encode(digits + queue))
  return digits + checksum.toString(16).padStart(8, '0')
}

export function isPlainId(queue: string, id: string): boolean {
  return id === plainId(queue, id)
}

/** `prefix` is that of the queue's keys. */
export function occurrenceId(prefix: string, schedule: string, timeMs: number): string {
  return `${prefix}${schedule}/${timeMs}`
}

export function isOccurrenceId(prefix: string, id: string): boolean {
  return id.startsWith(prefix) && /\/\d{13}$/.test(id)
}

/** The id of the topic, if `id` may be derived from the place of a record. */
export function topicIdIn(id: string): string | undefined {
  return /^([\da-f]{32})-\d+-\d+-[\da-f]{1,8}$/.exec(id)?.[1]
}
