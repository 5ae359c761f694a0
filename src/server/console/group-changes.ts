import { QuorateError } from '../../base/util/index.ts'
import {
  commitOffsets,
  describeGroup,
  describeShareGroup,
  findOffsets,
  type KafkaClient,
  moveShareGroup,
  offsetAt,
} from '../../kafka/client/index.ts'

export interface GroupMove {
  readonly group: string
  readonly topic: string
  /** `start`, `end`, or a time in milliseconds since 1970: the first record of that time or later. */
  readonly to: string
}

/**
 * Moves the offsets of a group without members, in all partitions of a topic. Errors: `invalid-argument` if the group has members
 * or does not exist, and those of the access rules.
 */
export async function moveGroup(client: KafkaClient, { group, topic, to }: GroupMove): Promise<void> {
  if (!/^(start|end|\d{1,15})$/.test(to))
    throw new QuorateError('invalid-argument', `"${to}" is no place in a topic`)
  const timestamp = to === 'start' || to === 'end' ? offsetAt[to] : Number(to)
  const consumers = await describeGroup(client, group)
  const found = consumers ?? (await describeShareGroup(client, group))
  if (found === undefined) throw new QuorateError('invalid-argument', `there is no group ${group}`)
  const { length } = found.members
  if (length > 0) throw new QuorateError('invalid-argument', `group ${group} has members; stop them first`)
  const [described] = await client.topics([topic])
  const partitions = (described?.partitions ?? []).map((_, partition) => ({ topic, partition }))
  const offsets = await findOffsets(client, partitions, timestamp)
  const positions = partitions.map((place, i) => ({ ...place, offset: offsets[i] ?? 0 }))
  await (consumers === undefined ? moveShareGroup : commitOffsets)(client, group, positions)
}
